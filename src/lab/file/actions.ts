/**
 * The actions of lab events and their syntax. To add one, add a row here and a case in `InprocLab.play`, or in
 * `Simulation.players` if it needs virtual time.
 */

export interface ActionRules<Name = LabAction> {
  /** Kind and number of its targets. For `nodes` and `groups` the number is a minimum. */
  readonly targets: readonly ['link' | 'node' | 'nodes' | 'groups', number]
  /** Its options, each with the form of its value. */
  readonly options?: Readonly<Record<string, RegExp>>
  /** The action that undoes this one once the `for=` time has passed. */
  readonly undo?: Name
  /** The action is performed by a program on the target nodes. */
  readonly isProgram?: boolean
}

const LINK = ['link', 1] as const
const NODE = ['node', 1] as const
const PAIR = ['node', 2] as const
/** Matches any value. For options that `events.ts` checks itself, with its own message. */
const ANY = /^/

const ROWS = {
  cut: { targets: LINK, options: { from: ANY }, undo: 'join' },
  join: { targets: LINK },
  // Takes the options of the `impair` module.
  impair: { targets: LINK, undo: 'clear' },
  clear: { targets: LINK },
  partition: { targets: ['groups', 1], undo: 'heal' },
  heal: { targets: ['groups', 0] },
  kill: { targets: NODE, undo: 'start' },
  stop: { targets: NODE, undo: 'start' },
  start: { targets: NODE },
  restart: { targets: NODE },
  'power-off': { targets: NODE, undo: 'start' },
  rot: { targets: NODE, undo: 'start' },
  backup: { targets: NODE },
  restore: { targets: NODE, undo: 'start' },
  pause: { targets: NODE, undo: 'continue' },
  continue: { targets: NODE },
  clock: {
    targets: NODE,
    options: { speed: /^(?=.*[1-9])\d+(?:\.\d+)?$/, wall: /^[+-]?\d+(?:\.\d+)?(?:ms|s|min)$/ },
    undo: 'clock',
  },
  disk: {
    targets: NODE,
    options: { error: /^\d+(?:\.\d+)?%$/, stall: /^\d+(?:\.\d+)?(?:ms|s|min)$/, full: /^yes$/ },
    undo: 'disk',
  },
  ping: { targets: PAIR, options: { every: ANY }, undo: 'stop-ping', isProgram: true },
  'stop-ping': { targets: PAIR },
  call: { targets: PAIR, options: { every: ANY, at: ANY }, undo: 'stop-call', isProgram: true },
  'stop-call': { targets: PAIR },
  // Needs no `undo`: iperf ends by itself after the `for=` time.
  iperf: { targets: PAIR, isProgram: true },
  hold: { targets: PAIR, options: { as: ANY }, isProgram: true },
  commit: { targets: ['nodes', 2], options: { by: ANY }, isProgram: true },
  elect: { targets: NODE, isProgram: true },
  found: { targets: ['nodes', 1], options: { device: ANY }, isProgram: true },
  count: { targets: ['nodes', 2], options: { every: ANY, majority: /^no$/ }, isProgram: true },
  work: { targets: ['nodes', 1], options: { pieces: /^[1-9]\d{0,2}$/ }, isProgram: true },
  wordcount: { targets: ['nodes', 2], isProgram: true },
  configure: { targets: PAIR, options: { target: /./, set: /^[^=]+=./ }, isProgram: true },
  reload: { targets: NODE, options: { file: /./ }, isProgram: true },
  believe: { targets: ['nodes', 2], options: { that: ANY, times: /^[1-9]\d{0,4}$/ }, isProgram: true },
  attack: { targets: ['node', 3], options: { that: ANY }, isProgram: true },
} as const satisfies Record<string, ActionRules<string>>

export type LabAction = keyof typeof ROWS

export const ACTIONS: Readonly<Record<LabAction, ActionRules>> = ROWS
