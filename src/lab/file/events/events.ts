/** A lab's events and their times, as its file gives them: `at 5s: cut n1--n2`. */

import { splitWords, withPresetKey } from '../../../node/config/impair-words.ts'
import type { Features } from '../../../node/features.ts'
import type { SizeTable } from '../../../node/flows/orders.ts'
import { didYouMean, suggestion } from '../../../stack/base/text/did-you-mean.ts'
import { parseBytes } from '../../../stack/base/text/quantities.ts'
import { parseTimeMs } from '../../../stack/base/text/units.ts'
import { impairForDisplay } from '../../../stack/module/impair/impair-keys.ts'
import { MissingImpairSetting, parseImpairOptions } from '../../../stack/module/impair/impair-options.ts'
import { checkImpairValues } from '../../../stack/module/impair/impair-values.ts'
import {
  describeLinkChoices,
  describeMissingLink,
  findLink,
  type LabAction,
  type LabEvent,
  linksOf,
  nodeIndex,
  nodeOf,
  type Topology,
} from '../../topology/topology.ts'
import { labActions, rulesOf } from './actions.ts'
import type { SizeTables } from './size-table.ts'
import { checkTraffic, readTraffic, trafficForLink, trafficName, trafficOfEvent } from './traffic.ts'
import { checkWorkloadWords } from './workload-options.ts'
import { nodesIn } from './workload-pairs.ts'
import { isWorkload } from './workload-plan.ts'

const MODULE_KEYS = ['direction', 'match', 'seed', 'randomStream', 'reset']

/** The action that a word of `lab fault` stands for. */
export const actionWord = (word: string): string => (word === 'down' ? 'cut' : word === 'up' ? 'join' : word)

/** Parses a time such as 200ms, 5s or 2min. @returns milliseconds, or null if the text is invalid */
export function readTimeMs(text: string): number | null {
  const ms = parseTimeMs(text)
  return Number.isNaN(ms) ? null : ms
}

/**
 * Parses one event.
 * @param when - such as `at 5s`
 * @param text - such as `impair n1--n2 delay=20ms`
 * @param tables - those of the lab file's folder; without them, an event cannot name a table of sizes
 * @throws RangeError that says what is wrong; StackError if a table of sizes cannot be read
 */
export function readEvent(
  features: Features,
  when: string,
  text: string,
  topology: Topology,
  tables?: SizeTables,
): LabEvent {
  const atMs = when.startsWith('at ') ? readTimeMs(when.slice(3).trim()) : null
  if (atMs === null) throw new RangeError(`"${when}" is not a time: write "at 5s"`)
  const [first = '', ...written] = splitWords(text)
  const action = first as LabAction
  const words = action === 'impair' ? withPresetKey(written) : written
  if (!labActions(features).has(action))
    throw new RangeError(
      `there is no event "${action}"; ${didYouMean(actionWord(action), [...labActions(features).keys()])}`,
    )
  const flag = written.find(word => /^--[a-z]/.test(word))
  if (flag !== undefined)
    throw new RangeError(`${action}: an event has no flags: write ${flag.slice(2).split('=')[0]}=VALUE`)
  const named = words.filter(word => !word.includes('='))
  const isOfLink = rulesOf(features, action).targets[0] === 'link' && named.length === 1
  const targets = isOfLink ? named.map(name => canonicalName(topology, name)) : named
  const pairs = words.filter(word => word.includes('=')).map(word => word.split(/=(.*)/s) as [string, string])
  const { for: time, ...options } = Object.fromEntries(pairs)
  const event = {
    atMs,
    action,
    targets,
    options,
    ...(time === undefined ? {} : { forMs: readDuration(features, action, time) }),
    ...(action === 'impair' && options['trace'] ? { restartsTrace: true as const } : {}),
    ...(action === 'flows' && 'sizes' in options ? { sizes: loadSizeTable(options['sizes']!, tables) } : {}),
  }
  if (isWorkload(event))
    checkWorkloadWords(
      event,
      pairs.map(([key]) => key),
    )
  checkTargets(features, event, topology)
  checkOptions(features, event, topology)
  return event
}

function canonicalName(topology: Topology, word: string): string {
  const traffic = trafficForLink(topology, word)
  return traffic === null ? (findLink(topology, word)?.name ?? word) : trafficName(traffic)
}

function loadSizeTable(file: string, tables: SizeTables | undefined): SizeTable {
  if (tables === undefined)
    throw new RangeError(
      'flows: only a lab file can name a table of sizes: put the event there, or write "size="',
    )
  if (file === '' || parseBytes(file) >= 0)
    throw new RangeError('flows: "sizes" names a file, as "sizes=web.txt"; for one size, write "size=64KiB"')
  return tables(file)
}

function readDuration(features: Features, action: LabAction, text: string): number {
  const { undo, lastsMs } = rulesOf(features, action)
  if (undo === undefined && lastsMs === undefined) throw new RangeError(`${action} takes no "for"`)
  const forMs = readTimeMs(text)
  if (forMs === null) throw new RangeError(`"${text}" is not a time: write "for=2s"`)
  return forMs
}

/** Options as an event has them. Those of a link in the file may have numbers. */
export const optionTexts = (options: object): Record<string, string> =>
  Object.fromEntries(
    Object.entries(impairForDisplay({ ...options })).map(([key, value]) => [key, String(value)]),
  )

/** Formats an event in lab file syntax, without its time. */
export function eventWords({ action, targets, options, forMs }: Omit<LabEvent, 'atMs'>): string {
  const values = Object.entries(options).map(pair => pair.join('='))
  return [action, ...targets, ...values, ...(forMs === undefined ? [] : [`for=${forMs}ms`])].join(' ')
}

export const eventText = (event: LabEvent): string =>
  `at ${event.atMs}ms: ${eventWords({ ...event, options: impairForDisplay(event.options) })}`

/** Explains a target that names a node, alone or with a wrong port, where a link must stand. */
function nodeForLink(topology: Topology, action: LabAction, word: string): string | null {
  const [, names = word, port] = /^(.+):(\d+)$/.exec(word) ?? []
  if (port !== undefined && readTraffic(topology, names) !== null)
    return `${action}: ${port} is not a port: choose one from 1 to 65535`
  if (nodeIndex(topology, word) < 0) return null
  const link = linksOf(topology, word)[0]?.name
  return `${action}: ${word} is a node: name ${link === undefined ? '' : `a link such as ${link}, or `}a port such as ${word}:80`
}

function checkTargets(features: Features, event: LabEvent, topology: Topology): void {
  const { action, targets } = event
  const rules = rulesOf(features, action)
  const [kind, least] = rules.targets
  const count = kind === 'link' && targets.length > 0 ? 1 : least
  const isOpen = kind === 'groups' || kind === 'nodes'
  const enough = isOpen ? targets.length >= count : targets.length === count
  const isOfTraffic = enough && kind === 'traffic'
  const traffic = isOfTraffic ? readTraffic(topology, targets[0]!) : trafficOfEvent(topology, event)
  if (enough && traffic !== null) return checkTraffic(topology, traffic, event)
  if (kind === 'traffic')
    throw new RangeError(
      `${action} takes one of NODE, NODE:PORT, PEER--NODE and PEER--NODE:PORT, with nodes of the lab`,
    )
  const form = kind === 'link' ? ', written as A--B' : ''
  if (!enough) throw new RangeError(`${action} takes ${count} ${isOpen ? 'or more ' : ''}${kind}${form}`)
  const known = (kind === 'link' ? topology.links : topology.nodes).map(({ name }) => name)
  const names = targets.flatMap(target =>
    kind === 'ranges' ? nodesIn(target) : kind === 'groups' ? target.split(',') : [target],
  )
  for (const name of names)
    if (kind === 'link' ? !known.includes(name) : nodeIndex(topology, name) < 0)
      throw new RangeError(
        (kind === 'link' &&
          (describeLinkChoices(topology, name) ||
            describeMissingLink(topology, name) ||
            nodeForLink(topology, action, name))) ||
          `${action}: there is no ${kind === 'link' ? 'link' : 'node'} "${name}"${suggestion(name, known)}`,
      )
  const idle = names.find(name => rules.isProgram && nodeOf(topology, name).kind === 'switch')
  if (idle !== undefined) throw new RangeError(`${action}: ${idle} is a switch, and no program runs there`)
  rules.checkNodes?.(
    targets.map(name => nodeOf(topology, name)),
    topology.mode,
  )
}

/** Checks values that replace all of a link's. A value that they lack may be one that the link has. */
function checkReplacement(values: LabEvent['options']): void {
  try {
    parseImpairOptions(values)
  } catch (error) {
    if (error instanceof MissingImpairSetting)
      error.message += `; to keep the link's other values, add --keep (in an event: keep=yes)`
    throw error
  }
}

function checkOptions(features: Features, event: LabEvent, topology: Topology): void {
  const { action, targets, options } = event
  const rules = rulesOf(features, action)
  const forms = rules.options ?? {}
  const unknown = Object.keys(options).find(key => !Object.hasOwn(forms, key))
  const { from, keep, ...values } = options
  // With `keep`, only the link's values at that time show whether all go together.
  if (action === 'impair') (keep === undefined ? checkReplacement : checkImpairValues)(values)
  else if (unknown !== undefined) throw new RangeError(`${action} takes no "${unknown}"`)
  // The module takes these too, but a lab would not heed them in every mode.
  const foreign = Object.keys(values).find(key => MODULE_KEYS.includes(key))
  if (action === 'impair' && foreign !== undefined)
    throw new RangeError(
      `impair takes no "${foreign}" in a lab: choose packets with "from=NODE", or with a target such as db:5432 or app--db`,
    )
  // The page passes events on to `lab fault`, which would open the file.
  if (values['trace'] && !values['traceData']) parseImpairOptions({ trace: values['trace'] })
  if (options['every'] !== undefined && !(readTimeMs(options['every'])! > 0))
    throw new RangeError(`"${options['every']}" is not a time: write "every=200ms"`)
  rules.check?.(event, topology)
  if (rules.targets[0] === 'link' && from !== undefined && trafficOfEvent(topology, event) === null) {
    const link = findLink(topology, targets[0]!)!
    if (link.kind !== 'pair' && action === 'cut')
      throw new RangeError(
        `${link.name} is a segment, and only a link between two nodes can be cut one way; name two of its members, as in "cut A--B from=A"`,
      )
    const ends = link.ends.map(({ node }) => node)
    if (!ends.includes(from))
      throw new RangeError(`"${from}" is not an end of ${link.name}${suggestion(from, ends)}`)
  }
  for (const [key, form] of Object.entries(forms))
    if (options[key] !== undefined && !form.test(options[key]))
      throw new RangeError(`${action}: "${options[key]}" is not a value for "${key}"`)
}
