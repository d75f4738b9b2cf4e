/**
 * The actions of lab events and their syntax. A feature declares its own in `events`. Those below are played by
 * `InprocLab.play`, or by the simulation if they need virtual time.
 */

import { type Features, perFeatures } from '../../../node/features.ts'
import { type ActionRules, type LabActions, labHooks } from '../../lab-feature.ts'
import { checkTimeout } from '../../player/requests.ts'
import type { LabAction, PartActions } from '../../topology/topology.ts'
import { ANY, checkWorkload, FLOWS_OPTIONS, IPERF_OPTIONS, NAME } from './workload-options.ts'
import { IPERF_MS } from './workload-plan.ts'

const LINK = ['link', 1] as const
const NODE = ['node', 1] as const
const PAIR = ['node', 2] as const

export const CORE_ACTIONS: LabActions<PartActions['core']> = {
  cut: { targets: LINK, options: { from: ANY }, undo: 'join' },
  join: { targets: LINK },
  // Also takes the options of the `impair` module.
  impair: { targets: LINK, options: { from: ANY, keep: /^yes$/ }, undo: 'clear' },
  clear: { targets: LINK, options: { from: ANY } },
  reset: { targets: ['link', 0] },
  partition: { targets: ['groups', 1], undo: 'heal' },
  heal: { targets: ['groups', 0] },
  'reset-connections': { targets: ['traffic', 1] },
  kill: { targets: NODE, undo: 'start' },
  stop: { targets: NODE, undo: 'start' },
  start: { targets: NODE },
  restart: { targets: NODE },
  'power-off': { targets: NODE, undo: 'start' },
  backup: { targets: NODE },
  restore: { targets: NODE, undo: 'start' },
  pause: { targets: NODE, undo: 'continue' },
  continue: { targets: NODE },
  clock: {
    targets: NODE,
    options: {
      speed: /^(?=.*[1-9])\d+(?:\.\d+)?$/,
      wall: /^[+-]?\d+(?:\.\d+)?(?:[mu\u00b5\u03bc]?s|min|[mhd])$/,
    },
    undo: 'clock',
  },
  disk: {
    targets: NODE,
    options: {
      error: /^(?:100(?:\.0+)?|\d{1,2}(?:\.\d+)?)%$/,
      stall: /^\d+(?:\.\d+)?(?:[mu\u00b5\u03bc]?s|min|[mhd])$/,
      full: /^yes$/,
    },
    undo: 'disk',
  },
  ping: {
    targets: PAIR,
    options: { every: ANY, timeout: ANY, name: NAME },
    check: checkTimeout,
    undo: 'stop-ping',
    isProgram: true,
    isOnPage: true,
  },
  'stop-ping': { targets: PAIR, isOnPage: true },
  iperf: {
    targets: PAIR,
    lastsMs: IPERF_MS,
    isProgram: true,
    isOnPage: true,
    options: IPERF_OPTIONS,
    check: checkWorkload,
  },
  flows: {
    targets: ['ranges', 2],
    lastsMs: 0,
    isProgram: true,
    options: FLOWS_OPTIONS,
    check: checkWorkload,
  },
  reload: {
    targets: NODE,
    options: { file: /./ },
    isProgram: true,
    check({ options }) {
      if (options['file'] === undefined) throw new RangeError('reload: name the module, as in "file=hop.mjs"')
    },
  },
}

/** All actions, with those of the features. */
export const labActions = perFeatures((features): ReadonlyMap<LabAction, ActionRules> => {
  const rows = Object.entries(CORE_ACTIONS)
  for (const { name, events = {} } of labHooks(features)) {
    let at = rows.length
    for (const [action, rules] of Object.entries(events)) {
      if (rows.some(([other]) => other === action))
        throw new Error(`the feature ${name} declares the event ${action}, which exists already`)
      at = rows.findIndex(([other]) => other === rules.after) + 1 || at
      rows.splice(at++, 0, [action, rules])
    }
  }
  return new Map(rows as [LabAction, ActionRules][])
})

/** The rules of an action that exists. */
export const rulesOf = (features: Features, action: LabAction): ActionRules =>
  labActions(features).get(action)!
