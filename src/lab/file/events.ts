/** A lab's events and their times, as its file gives them: `at 5s: cut n1--n2`. */

import {
  ATTACKS,
  type AttackName,
  FALLACIES,
  type FallacyName,
  TIMES_MAX,
} from '../../distributed/parts/lecture/events.ts'
import { parseAddress } from '../../stack/base/address.ts'
import { didYouMean, suggestion } from '../../stack/base/did-you-mean.ts'
import { parseImpairOptions } from '../../stack/module/impair/impair-options.ts'
import { ACTIONS } from './actions.ts'
import { findLink, type LabAction, type LabEvent, nodeOf, type Topology } from './topology.ts'

/** Protocols of `commit`. The first is the default. */
export const COMMIT_PROTOCOLS = ['two-phase', 'e3pc', 'three-phase'] as const

const UNIT_MS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, min: 60_000 }

/** Parses a time such as 200ms, 5s or 2min. @returns milliseconds, or null if the text is invalid */
export function readTimeMs(text: string): number | null {
  const found = /^(\d+(?:\.\d+)?)(ms|s|min)$/.exec(text)
  return found === null ? null : Number(found[1]) * UNIT_MS[found[2]!]!
}

/**
 * Parses one event.
 * @param when - such as `at 5s`
 * @param what - such as `impair n1--n2 delay=20ms`
 * @throws RangeError that says what is wrong
 */
export function readEvent(when: string, what: string, topology: Topology): LabEvent {
  const atMs = when.startsWith('at ') ? readTimeMs(when.slice(3).trim()) : null
  if (atMs === null) throw new RangeError(`"${when}" is not a time: write "at 5s"`)
  const [action = '', ...words] = what.trim().split(/\s+/)
  if (!Object.hasOwn(ACTIONS, action))
    throw new RangeError(`nothing is called "${action}"; ${didYouMean(action, Object.keys(ACTIONS))}`)
  const named = words.filter(word => !word.includes('='))
  const targets = named.map(name => findLink(topology, name)?.name ?? name)
  const { for: time, ...options } = Object.fromEntries(
    words.filter(word => word.includes('=')).map(word => word.split(/=(.*)/s).slice(0, 2)),
  ) as Record<string, string>
  const event = {
    atMs,
    action: action as LabAction,
    targets,
    options,
    ...(time === undefined ? {} : { forMs: readDuration(action as LabAction, time) }),
  }
  checkTargets(event, topology)
  checkOptions(event, topology)
  return event
}

function readDuration(action: LabAction, text: string): number {
  if (ACTIONS[action].undo === undefined && action !== 'iperf')
    throw new RangeError(`${action} takes no "for"`)
  const forMs = readTimeMs(text)
  if (forMs === null) throw new RangeError(`"${text}" is not a time: write "for=2s"`)
  return forMs
}

/** Options as an event has them. Those of a link in the file may have numbers. */
export const optionTexts = (options: object): Record<string, string> =>
  Object.fromEntries(Object.entries(options).map(([key, value]) => [key, String(value)]))

/** Formats an event in lab file syntax. */
export function eventText({ atMs, action, targets, options, forMs }: LabEvent): string {
  const values = Object.entries(options).map(pair => pair.join('='))
  const passing = forMs === undefined ? [] : [`for=${forMs}ms`]
  return `at ${atMs}ms: ${[action, ...targets, ...values, ...passing].join(' ')}`
}

function checkTargets({ action, targets }: LabEvent, topology: Topology): void {
  const [kind, count] = ACTIONS[action].targets
  const isOpen = kind === 'groups' || kind === 'nodes'
  const enough = isOpen ? targets.length >= count : targets.length === count
  if (!enough) throw new RangeError(`${action} takes ${count} ${isOpen ? 'or more ' : ''}${kind}`)
  const known = (kind === 'link' ? topology.links : topology.nodes).map(({ name }) => name)
  for (const name of targets.flatMap(target => (kind === 'groups' ? target.split(',') : [target])))
    if (!known.includes(name))
      throw new RangeError(
        `${action}: there is no ${kind === 'link' ? 'link' : 'node'} "${name}"${suggestion(name, known)}`,
      )
  const idle = targets.find(name => ACTIONS[action].isProgram && nodeOf(topology, name).kind === 'switch')
  if (idle !== undefined) throw new RangeError(`${action}: ${idle} is a switch, and no program runs there`)
  if (action === 'iperf' && !nodeOf(topology, targets[1]!).services['iperf'])
    throw new RangeError(`iperf: ${targets[1]} has no server for it; write "services: [iperf]" there`)
  const stranger = targets.find(name => action === 'wordcount' && !nodeOf(topology, name).services['member'])
  if (stranger !== undefined)
    throw new RangeError(`wordcount: ${stranger} is in no cluster; write "services: [member]" there`)
  if (action === 'configure' && !nodeOf(topology, targets[1]!).services['centre'])
    throw new RangeError(`configure: ${targets[1]} has no centre; add "centre: true" to its services`)
}

function checkOptions({ action, targets, options }: LabEvent, topology: Topology): void {
  if (action === 'impair') return void parseImpairOptions(options)
  const forms = ACTIONS[action].options ?? {}
  const unknown = Object.keys(options).find(key => !Object.hasOwn(forms, key))
  if (unknown !== undefined) throw new RangeError(`${action} takes no "${unknown}"`)
  if (options['every'] !== undefined && !(readTimeMs(options['every'])! > 0))
    throw new RangeError(`"${options['every']}" is not a time: write "every=200ms"`)
  if (options['at'] !== undefined && parseAddress(options['at']) === null)
    throw new RangeError(`"${options['at']}" is not an address: write "at=10.77.2.100"`)
  const { from, by, as, device } = options
  if (action === 'configure' && (options['target'] === undefined || options['set'] === undefined))
    throw new RangeError('configure: name the nodes and the value, as in "target=role=web set=limits.ttl=32"')
  if (action === 'reload' && options['file'] === undefined)
    throw new RangeError('reload: name the module, as in "file=hop.mjs"')
  if (action === 'believe') checkBelief(targets, options)
  if (action === 'attack' && !ATTACKS.includes(options['that'] as AttackName))
    throw new RangeError(`attack: say which, as in "that=replay"; there are ${ATTACKS.join(', ')}`)
  const nodes = topology.nodes.map(({ name }) => name)
  if (device !== undefined && !nodes.includes(device))
    throw new RangeError(`${action}: there is no node "${device}"${suggestion(device, nodes)}`)
  if (as !== undefined && as !== 'master')
    throw new RangeError(`no role is called "as=${as}"; write "as=master"`)
  if (by !== undefined && !(COMMIT_PROTOCOLS as readonly string[]).includes(by))
    throw new RangeError(`nothing commits by "${by}"; ${didYouMean(by, COMMIT_PROTOCOLS)}`)
  if (from !== undefined) {
    const link = findLink(topology, targets[0]!)!
    const ends = link.kind === 'pair' ? link.ends.map(({ node }) => node) : []
    if (!ends.includes(from))
      throw new RangeError(`"${from}" is not an end of ${link.name}${suggestion(from, ends)}`)
  }
  for (const [key, form] of Object.entries(forms))
    if (options[key] !== undefined && !form.test(options[key]))
      throw new RangeError(`${action}: "${options[key]}" is not a value for "${key}"`)
}

function checkBelief(targets: readonly string[], { that, times = '1' }: LabEvent['options']): void {
  const names = Object.keys(FALLACIES)
  if (that === undefined || !names.includes(that))
    throw new RangeError(`believe: say what, as in "that=reliable"; there are ${names.join(', ')}`)
  const parts = FALLACIES[that as FallacyName]
  if (targets.length !== parts.length)
    throw new RangeError(`believe that=${that} takes ${parts.length} nodes: ${parts.join(', ')}`)
  if (Number(times) > TIMES_MAX) throw new RangeError(`believe: "times" is at most ${TIMES_MAX}`)
}
