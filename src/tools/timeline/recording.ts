/**
 * The lines of a recording: a header with the outline, then one entry on each line, all in JSON.
 * docs/reference/formats.md describes them. Fields that this version does not know are ignored.
 * Entries of unknown types or of unlisted nodes are skipped and counted. A byte order mark and CRLF are accepted.
 */

import type { Outline, TimelineEntry } from '../../node/watch/entries.ts'
import { StackError } from '../../stack/base/errors.ts'
import { MARK_KINDS } from '../../stack/base/mark.ts'
import { SACKS_MAX } from '../../stack/base/tcp-sample.ts'

const FORMAT = 'putnext-recording'
const VERSION = 1
/** Limits of an outline. They leave room above those of a lab. */
const NODES_MAX = 2_000
const LINKS_MAX = 8_000
const PACKET_BYTES_MAX = 2 ** 31 - 1

type Guard = (value: unknown) => boolean

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value)
const text: Guard = value => typeof value === 'string'
const flag: Guard = value => typeof value === 'boolean'
const time: Guard = value => typeof value === 'number' && Math.abs(value) <= Number.MAX_SAFE_INTEGER
const count: Guard = value => time(value) && (value as number) >= 0
const oneOf =
  (...values: readonly unknown[]): Guard =>
  value =>
    values.includes(value)
const either =
  (...guards: readonly Guard[]): Guard =>
  value =>
    guards.some(guard => guard(value))
const optional = (guard: Guard): Guard => either(oneOf(undefined), guard)
const orNull = (guard: Guard): Guard => either(oneOf(null), guard)
const listOf =
  (guard: Guard, most = Number.POSITIVE_INFINITY): Guard =>
  value =>
    Array.isArray(value) && value.length <= most && value.every(one => guard(one))
const recordOf =
  (guard: Guard): Guard =>
  value =>
    isObject(value) && Object.values(value).every(one => guard(one))

function shape(fields: Readonly<Record<string, Guard>>): Guard {
  const all = Object.entries(fields)
  return value => isObject(value) && all.every(([name, guard]) => guard(value[name]))
}

const texts = listOf(text)
/** A lab file may give an option as a number or a boolean. */
const options = recordOf(either(text, time, flag))
const counters = recordOf(time)
const queue = shape({ bytes: count, full: flag, messages: count })
const range: Guard = value => Array.isArray(value) && value.length === 2 && value.every(count)
const counts = <Name extends string>(...names: Name[]): Record<Name, Guard> =>
  Object.fromEntries(names.map(name => [name, count])) as Record<Name, Guard>
const nodeFields = { us: time, node: text }

const isOutline = shape({
  name: text,
  mode: oneOf('netns', 'inproc', 'sim', 'node'),
  nodes: listOf(
    shape({
      name: text,
      kind: oneOf('stack', 'linux', 'switch'),
      addresses: texts,
      services: texts,
      machine: optional(text),
    }),
    NODES_MAX,
  ),
  links: listOf(
    shape({
      name: text,
      kind: oneOf('pair', 'segment'),
      ends: listOf(shape({ node: text, interfaces: texts }), NODES_MAX),
      impair: orNull(options),
    }),
    LINKS_MAX,
  ),
})

const instance = shape({
  label: text,
  kind: oneOf('head', 'module', 'driver'),
  module: text,
  counters,
  dropped: optional(count),
  read: queue,
  write: queue,
  copied: counters,
})

const deviation = shape({
  ...{ kind: text, place: text, count, unit: text, text, remedy: text, lastMs: time },
  ...{ node: optional(text), machine: optional(text) },
})

const ENTRY_FIELDS: ReadonlyMap<unknown, Readonly<Record<string, Guard>>> = new Map(
  Object.entries({
    packet: {
      ...nodeFields,
      link: text,
      isSent: flag,
      head: text,
      bytes: value => Number.isInteger(value) && count(value) && (value as number) <= PACKET_BYTES_MAX,
    },
    mark: {
      ...nodeFields,
      kind: oneOf(...MARK_KINDS),
      text,
      key: optional(text),
      name: optional(text),
      because: optional(texts),
      misses: optional(text),
      event: optional(text),
      detail: optional(text),
      term: optional(count),
      role: optional(
        value => Array.isArray(value) && value.length === 2 && text(value[0]) && orNull(text)(value[1]),
      ),
    },
    gap: { ...nodeFields, count },
    counts: { ...nodeFields, link: text, packets: count, bytes: count, lost: count, queued: count },
    connection: {
      ...nodeFields,
      local: text,
      remote: text,
      state: text,
      congestion: text,
      owner: oneOf('stack', 'kernel'),
      isSlowStart: flag,
      isBufferFull: flag,
      ...counts('mss', 'cwnd', 'ssthresh', 'peerWindow', 'ownWindow', 'rttUs', 'minRttUs', 'backoff'),
      ...counts('sent', 'acked', 'received', 'retransmits', 'sacked', 'unsent', 'unread'),
      isPartial: optional(flag),
      flow: optional(text),
      pacingRate: optional(count),
      sinceSentUs: optional(count),
      sacks: optional(listOf(range, SACKS_MAX)),
    },
    queue: {
      ...nodeFields,
      link: text,
      ...counts('rate', 'queued', 'bytes', 'dropped'),
      marked: optional(count),
      flows: optional(listOf(count)),
    },
    plumbing: {
      ...nodeFields,
      more: count,
      copied: counters,
      modules: texts,
      isEstimate: optional(flag),
      failedModules: optional(
        listOf(
          shape({
            module: text,
            stream: text,
            reason: text,
            place: orNull(text),
            below: orNull(text),
            count,
            isOpen: flag,
            isStopped: flag,
          }),
        ),
      ),
      streams: listOf(
        shape({ name: text, under: orNull(text), error: orNull(text), instances: listOf(instance) }),
      ),
    },
    tunnel: { us: time, machine: text, lost: count },
    fault: { us: time, action: text, targets: texts, options },
    finding: {
      us: time,
      text,
      isProblem: flag,
      key: optional(text),
      deviation: optional(deviation),
      isWarning: optional(flag),
      isCutShort: optional(flag),
    },
  } satisfies { [Entry in TimelineEntry as Entry['type']]: Record<Exclude<keyof Entry, 'type'>, Guard> }),
)

/** @returns null for a line that is no JSON object. Trimming also removes a byte order mark. */
function parseObject(line: string): Record<string, unknown> | null {
  const trimmed = line.trim()
  // A file of another sort would otherwise cost an exception for each line.
  if (!trimmed.startsWith('{')) return null
  try {
    return JSON.parse(trimmed)
  } catch {
    return null
  }
}

export const headerLine = (outline: Outline): string =>
  `${JSON.stringify({ format: FORMAT, version: VERSION, outline })}\n`

export const entryLines = (entries: readonly TimelineEntry[]): string =>
  entries.map(entry => `${JSON.stringify(entry)}\n`).join('')

/** @throws StackError `ERR_BAD_ARGUMENT` for another format, a later version, or a damaged outline */
export function readHeader(line: string): Outline {
  const { format, version, outline } = parseObject(line) ?? {}
  const refusal = (message: string, hint = 'Make a recording with "putnext lab record".'): StackError =>
    new StackError('ERR_BAD_ARGUMENT', message, { hint })
  if (format !== FORMAT) throw refusal('this is not a recording: its first line is not the header of one')
  if (typeof version === 'number' && version > VERSION)
    throw refusal(
      `the recording has version ${version}, and this Putnext reads version ${VERSION}`,
      'Open it with the Putnext that made it, or a newer one.',
    )
  if (version !== VERSION || !isOutline(outline) || !isConsistent(outline as Outline))
    throw refusal('the header of the recording is damaged')
  return outline as Outline
}

function isConsistent({ nodes, links }: Outline): boolean {
  const names = new Set(nodes.map(({ name }) => name))
  return (
    names.size === nodes.length &&
    new Set(links.map(({ name }) => name)).size === links.length &&
    links.every(({ ends }) => ends.every(({ node }) => names.has(node)))
  )
}

/** Unknown fields are dropped, since a timeline keeps whole entries. @returns null for a line that is no entry */
export function readEntry(line: string): TimelineEntry | null {
  const value = parseObject(line)
  const fields = ENTRY_FIELDS.get(value?.['type'])
  if (value === null || fields === undefined) return null
  for (const name in fields) if (!fields[name]!(value[name])) return null
  for (const name in value) if (name !== 'type' && !Object.hasOwn(fields, name)) delete value[name]
  return value as unknown as TimelineEntry
}
