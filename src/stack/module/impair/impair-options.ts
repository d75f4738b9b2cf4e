/** Impairments of a link, as users write them: `delay: 10ms`, `loss: 0.5%`, `rate: 20mbit`. */

import { addressText, type IpPrefix, prefixBytes } from '../../base/address/address.ts'
import { formatMac, type MacAddress, parseMac } from '../../base/address/mac.ts'
import { StackError } from '../../base/errors.ts'
import { didYouMean } from '../../base/text/did-you-mean.ts'
import { parseBytes } from '../../base/text/quantities.ts'
import { parseRate, parseTime, RATE_FORMS } from '../../base/text/units.ts'
import { EXCLUSIVE_KEYS, IMPAIR_KEYS } from './impair-keys.ts'
import { withoutPreset } from './impair-presets.ts'
import { type RateTrace, unpackTrace } from './rate-trace.ts'

export { packTrace, TRACE_STEPS_MAX } from './rate-trace.ts'

/** Impairments of one direction. Probabilities are from 0 to 1, times in microseconds. @sealed */
export interface ImpairSettings {
  readonly delay: number
  /** Each packet's delay varies uniformly by up to this much in either direction. */
  readonly jitter: number
  /** Whether a packet with a short delay may overtake one with a long delay. */
  readonly jitterReorder: boolean
  readonly loss: number
  /** Mean number of packets that are lost in a row. 0 means that losses are independent. */
  readonly lossBurst: number
  /** Gilbert-Elliott loss: the probabilities of turning bad and good, and of loss in the bad and the good state. */
  readonly gemodel: readonly [toBad: number, toGood: number, lossIfBad: number, lossIfGood: number] | null
  readonly duplicate: number
  /** Probability that a packet is held back until {@link gap} others have passed it, for at most 50 ms. */
  readonly reorder: number
  readonly gap: number
  /** Probability that one bit of a packet is flipped. */
  readonly corrupt: number
  /** Rate limit in bits per second. 0 means no limit. */
  readonly rate: number
  /** Name of the trace that the rate follows. It is only shown: the module reads no file. */
  readonly trace: string | null
  readonly traceData: RateTrace | null
  /** Burst size in bytes before the rate limit applies. A single packet always fits. */
  readonly burst: number
  /** Most packets that wait in front of the rate. Further ones are dropped and counted. */
  readonly limit: number
  /** Size of that queue if `limit` was written in bytes, or else 0. */
  readonly queueBytes: number
  /** Size of that queue if `limit` was written as a time, or else 0. */
  readonly queueTime: number
  /** `droptail`, `fq_codel`, or a user's queue with its options, as `red:min=5:max=15`. */
  readonly queue: string
  /** Parameters of CoDel (RFC 8289). */
  readonly target: number
  readonly interval: number
  readonly ecn: boolean
  /** Most bytes that wait or are on their way. Beyond `limit` packets, each counts as a block of 2 KiB at least. */
  readonly limitBytes: number
  /** False if `limitBytes` is the default, which bounds only the delayed packets. */
  readonly hasLimitBytes: boolean
  readonly partition: boolean
}

/** The parsed options of the `impair` module, with separate settings for each direction. @sealed */
export interface ImpairOptions {
  readonly out: ImpairSettings
  readonly in: ImpairSettings
  /** The direction for settings that name none. */
  readonly direction: 'in' | 'out' | 'both'
  /** Impair only packets to (out) or from (in) these prefixes. Empty matches all. */
  readonly match: readonly IpPrefix[]
  /** Only incoming Ethernet frames from these senders are impaired; all if the list is empty. */
  readonly from: readonly MacAddress[]
  /** Seed for this instance's random numbers; null to draw them from the runtime's generator. */
  readonly seed: number | null
  /** Name from which the random numbers are derived if there is no seed. A lab names its seed, the link and the sender. */
  readonly randomStream: string | null
  /** Set for a lab's fault of chosen traffic. @internal */
  readonly only?: PacketSelector
}

/** One end of a flow. No addresses, and the port 0, stand for any. @internal */
export interface EndSelector {
  readonly addresses: readonly IpPrefix[]
  readonly port: number
}

/** @internal */
export interface PacketSelector {
  /** The lab finds its instance by this. */
  readonly name: string
  readonly source: EndSelector
  readonly destination: EndSelector
}

/** The settings of a direction that passes all packets unchanged and without delay. */
export const NO_IMPAIRMENT: ImpairSettings = {
  delay: 0,
  jitter: 0,
  jitterReorder: false,
  loss: 0,
  lossBurst: 0,
  gemodel: null,
  duplicate: 0,
  reorder: 0,
  gap: 3,
  corrupt: 0,
  rate: 0,
  trace: null,
  traceData: null,
  burst: 0,
  limit: 1_000,
  queueBytes: 0,
  queueTime: 0,
  queue: 'droptail',
  target: 5_000,
  interval: 100_000,
  ecn: true,
  limitBytes: 64 * 1024 * 1024,
  hasLimitBytes: false,
  partition: false,
}

export const IMPAIR_DEFAULTS: ImpairOptions = {
  out: NO_IMPAIRMENT,
  in: NO_IMPAIRMENT,
  direction: 'both',
  match: [],
  from: [],
  seed: null,
  randomStream: null,
}

const TIME_MAX_US = 3_600_000_000
const LIMIT_MAX = 100_000
const FULL_PACKET_BYTES = 1_500
const MATCH_MAX = 256

export type WrittenKey = Exclude<keyof typeof IMPAIR_KEYS, 'preset'> | 'traceData'
/** Parses a written value into a setting. Returns undefined if it is invalid. */
type Reader = (value: unknown) => ImpairSettings[WrittenKey] | undefined

const inRange = (value: number, least: number, most: number): number | undefined =>
  value >= least && value <= most ? value : undefined

/** Parses a number with a unit. A plain number is in `bare` units; a string must include its unit. */
const quantity =
  (parse: (text: string) => number, bare: number, most: number): Reader =>
  value => {
    if (typeof value === 'number') return inRange(value * bare, 0, most)
    if (typeof value !== 'string') return undefined
    return value.trim() === '0' ? 0 : inRange(parse(value.trim().replace(/\s+/, ' ')), 0, most)
  }

const probability: Reader = value => {
  if (typeof value === 'number') return inRange(value, 0, 1)
  if (typeof value !== 'string') return undefined
  const found = /^(\d+(?:\.\d+)?)\s*%$/.exec(value.trim())
  if (found === null) return value.trim() === '0' ? 0 : undefined
  return inRange(Number(found[1]) / 100, 0, 1)
}

const integer =
  (least: number, most: number): Reader =>
  value => {
    const number = typeof value === 'string' && /^\d+$/.test(value.trim()) ? Number(value) : value
    return Number.isInteger(number) ? inRange(number as number, least, most) : undefined
  }

const flag: Reader = value =>
  typeof value === 'boolean' ? value : value === 'true' ? true : value === 'false' ? false : undefined

// Seconds are the largest unit: `10m` is a slip for `10ms` far more often than ten minutes.
const time = quantity(
  text => (/s/i.test(text) ? parseTime(text.toLowerCase(), 1) : Number.NaN),
  1_000,
  TIME_MAX_US,
)
const size = quantity(parseBytes, 1, 2 ** 31)
const period: Reader = value => time(value) || undefined

/** The defaults are netem's. */
const gemodel: Reader = value => {
  const shares = String(value)
    .trim()
    .split(/[\s,]+(?![\s%])/)
    .map(probability)
  if (shares.length > 4 || shares.includes(undefined)) return undefined
  const [toBad = 0, toGood = 1 - toBad, lossIfBad = 1, lossIfGood = 0] = shares as number[]
  return [toBad, toGood, lossIfBad, lossIfGood]
}

const FQ_CODEL = /^fq[-_]?codel$/i
const DROP_TAIL = /^drop[-_]?tail$/i
const CUSTOM_QUEUE = /^([a-z][a-z0-9-]{0,31})(?::\w+=[^\s:=]+){0,32}$/

export const BUILTIN_QUEUES = ['droptail', 'fq_codel'] as const

/** Returns true if the name selects a built-in queue discipline: drop-tail or FQ-CoDel. */
export const isBuiltinQueue = (name: string): boolean => FQ_CODEL.test(name) || DROP_TAIL.test(name)

/** Only a stack knows its users' queues, so `checkQueues` checks their names and options. */
const queueKind: Reader = value => {
  if (typeof value !== 'string') return undefined
  const [dropTail, fqCodel] = BUILTIN_QUEUES
  if (isBuiltinQueue(value)) return FQ_CODEL.test(value) ? fqCodel : dropTail
  const name = CUSTOM_QUEUE.exec(value)?.[1]
  return name === undefined || isBuiltinQueue(name) ? undefined : value
}

/** For each key of {@link ImpairSettings}: its parser, and the expected format for error messages. */
export const READERS: Readonly<Record<WrittenKey, readonly [Reader, string]>> = {
  delay: [time, 'a time such as 10ms, up to an hour'],
  jitter: [time, 'a time such as 2ms, up to an hour'],
  jitterReorder: [flag, 'true or false'],
  loss: [probability, 'a share from 0% to 100%, such as 0.5%'],
  lossBurst: [value => inRange(Number(String(value)), 1, 1e6), 'a number of packets from 1 to 1000000'],
  gemodel: [gemodel, "one to four shares such as 1%,25%: netem's p, r, 1-h and 1-k"],
  duplicate: [probability, 'a share from 0% to 100%, such as 0.5%'],
  reorder: [probability, 'a share from 0% to 100%, such as 0.5%'],
  gap: [integer(1, 1_000), 'a number of packets from 1 to 1000'],
  corrupt: [probability, 'a share from 0% to 100%, such as 0.5%'],
  rate: [quantity(parseRate, 1, 1e12), `bits a second such as ${RATE_FORMS}`],
  trace: [value => (typeof value === 'string' ? value : undefined), 'the name of a file'],
  traceData: [unpackTrace, 'a packed trace'],
  burst: [size, 'bytes such as 32kb'],
  limit: [
    integer(1, LIMIT_MAX),
    `a number of packets from 1 to ${LIMIT_MAX}, bytes such as 64kb, or a time such as 50ms`,
  ],
  queue: [
    queueKind,
    'droptail or fq_codel, or the name of a queue under "modules", as in red:min=5:max=15 (only such a queue takes options after a colon)',
  ],
  target: [period, 'a time such as 5ms'],
  interval: [period, 'a time such as 100ms'],
  ecn: [flag, 'true or false'],
  limitBytes: [size, 'bytes such as 512kb'],
  partition: [flag, 'true or false'],
}

const TOP_KEYS = ['direction', 'match', 'from', 'seed', 'randomStream', 'out', 'in', 'reset'] as const

function optionError(key: string, value: unknown, expected: string): StackError {
  return new StackError(
    'ERR_BAD_CONFIG',
    `impair: ${key}: ${JSON.stringify(value)?.slice(0, 200)} is not ${expected}`,
  )
}

function asRecord(key: string, value: unknown): Readonly<Record<string, unknown>> {
  if (typeof value === 'object' && value !== null && !Array.isArray(value))
    return value as Record<string, unknown>
  throw optionError(key, value, 'a set of settings')
}

/** Commands leave a number such as 0.10 or 1e6 as text. */
export const asNumber = (value: unknown): unknown =>
  /^\d+(?:\.\d*0|(?:\.\d+)?e[+-]?\d+|\.0{6}\d+)$/i.test(String(value)) ? Number(value) : value

/** Reads the settings from `record`, ignoring the keys in `ignoredKeys`. */
export function readSettings(
  path: string,
  record: Readonly<Record<string, unknown>>,
  ignoredKeys: readonly string[],
): Partial<ImpairSettings> {
  const found: Record<string, unknown> = {}
  for (const [key, value] of Object.entries(record)) {
    if (value === undefined || ignoredKeys.includes(key) || key.startsWith('x-')) continue
    if (!Object.hasOwn(READERS, key)) {
      throw new StackError('ERR_BAD_CONFIG', `impair: unknown key "${path}${key}"`, {
        hint: didYouMean(key, [...Object.keys(IMPAIR_KEYS), ...ignoredKeys]),
      })
    }
    if (key === 'limit') {
      found['queueBytes'] = (/b$/i.test(String(value)) && size(value)) || 0
      found['queueTime'] = (typeof value === 'string' && time(value)) || 0
      if (found['queueBytes'] !== 0 || found['queueTime'] !== 0) continue
    }
    const [read, expected] = READERS[key as WrittenKey]
    const setting = read(asNumber(value))
    if (setting === undefined) throw optionError(`${path}${key}`, value, expected)
    found[key] = setting
  }
  return found as Partial<ImpairSettings>
}

function readMatch(value: unknown): IpPrefix[] {
  const list = typeof value === 'string' ? value.split(/[\s,]+/).filter(text => text !== '') : value
  if (!Array.isArray(list) || list.length > MATCH_MAX)
    throw optionError('match', value, `a list of at most ${MATCH_MAX} prefixes`)
  return list.map(each => {
    try {
      if (typeof each === 'string') return prefixBytes(each)
    } catch (cause) {
      throw new StackError('ERR_BAD_CONFIG', `impair: match: ${(cause as Error).message}`, { cause })
    }
    throw optionError('match', each, 'a prefix such as 10.0.0.0/8')
  })
}

function readFrom(value: unknown): MacAddress[] {
  if (!Array.isArray(value) || value.length > MATCH_MAX)
    throw optionError('from', value, `a list of at most ${MATCH_MAX} hardware addresses`)
  return value.map(each => {
    const mac = typeof each === 'string' ? parseMac(each) : null
    if (mac === null) throw optionError('from', each, 'a hardware address such as 02:00:5e:10:00:01')
    return mac
  })
}

function readSelector(value: unknown): PacketSelector {
  const record = asRecord('only', value)
  const end = (key: string): EndSelector => {
    const { addresses, port } = asRecord(`only.${key}`, record[key])
    if (integer(0, 65_535)(port) === undefined) throw optionError(`only.${key}.port`, port, 'a port')
    return { addresses: readMatch(addresses), port: Number(port) }
  }
  return { name: String(record['name']), source: end('source'), destination: end('destination') }
}

/**
 * Parses options from a configuration or a command line.
 * @param value - keys of {@link ImpairSettings}, which apply to the directions that `direction` names (both by
 * default), or to one direction if placed under `out` or `in`. Also `match`, `from`, `seed`, and `reset: true` to
 * ignore `base`
 * @param base - values for omitted keys
 * @throws StackError `ERR_BAD_CONFIG`, naming the key
 */
export function parseImpairOptions(value: unknown, base: ImpairOptions = IMPAIR_DEFAULTS): ImpairOptions {
  const record = value === undefined || value === null ? {} : asRecord('options', value)
  const written = Object.entries(record).flat()
  const isSame = (each: unknown, i: number): boolean => Object.is(each, written[i])
  if (last?.base === base && last.written.length === written.length && last.written.every(isSame))
    return last.options
  const options = readOptions(record, base)
  // A list or a record may change without becoming another one.
  if (written.every(each => typeof each !== 'object')) last = { written, base, options }
  return options
}

/** The latest result, with its keys and values in turn. A member of a segment has the same options on each wire. */
let last: { written: unknown[]; base: ImpairOptions; options: ImpairOptions } | undefined

function readOptions(
  { only, ...record }: Readonly<Record<string, unknown>>,
  base: ImpairOptions,
): ImpairOptions {
  const reset = record['reset'] === undefined ? false : flag(record['reset'])
  if (reset === undefined) throw optionError('reset', record['reset'], 'true or false')
  const before = reset === true ? IMPAIR_DEFAULTS : base
  const direction = record['direction'] ?? before.direction
  if (direction !== 'in' && direction !== 'out' && direction !== 'both')
    throw optionError('direction', direction, 'in, out or both')
  const side = (name: 'out' | 'in'): ImpairSettings => {
    const common = readSettings('', withoutPreset(record, name), TOP_KEYS)
    const own = record[name] === undefined ? {} : withoutPreset(asRecord(name, record[name]), name)
    return applyChanges(before[name], [
      direction === name || direction === 'both' ? common : {},
      readSettings(`${name}.`, own, []),
    ])
  }
  const seed = record['seed'] === undefined ? before.seed : integer(0, 2 ** 32 - 1)(record['seed'])
  if (seed === undefined) throw optionError('seed', record['seed'], 'a whole number below 2^32')
  const randomStream = record['randomStream'] ?? before.randomStream
  if (randomStream !== null && typeof randomStream !== 'string')
    throw optionError('randomStream', randomStream, 'a name')
  const selector = only === undefined ? before.only : readSelector(only)
  return {
    ...(selector && { only: selector }),
    out: side('out'),
    in: side('in'),
    direction,
    match: record['match'] === undefined ? before.match : readMatch(record['match']),
    from: record['from'] === undefined ? before.from : readFrom(record['from']),
    seed: seed as number | null,
    randomStream,
  }
}

/** A queue that holds a round trip lets TCP fill the link. */
function defaultLimit({ rate, traceData, delay }: ImpairSettings): number {
  const packets = Math.ceil(((traceData?.meanRate ?? rate) * 2 * delay) / (8e6 * FULL_PACKET_BYTES))
  return Math.min(LIMIT_MAX, Math.max(NO_IMPAIRMENT.limit, packets))
}

/** Room for the packets on their way. */
const defaultLimitBytes = ({ rate, traceData, delay, jitter }: ImpairSettings): number =>
  Math.min(
    2 ** 31,
    Math.max(
      NO_IMPAIRMENT.limitBytes,
      Math.ceil(((traceData?.meanRate ?? rate) * 4 * (delay + jitter)) / 8e6),
    ),
  )

const refusal = (text: string): StackError => new StackError('ERR_BAD_CONFIG', `impair: ${text}`)

/** Refuses a setting that acts only with another one, which the values already in force on a link may supply. */
export class MissingImpairSetting extends StackError {}

const hasRate = ({ rate, traceData }: ImpairSettings): boolean => rate > 0 || traceData !== null
const hasCodel = ({ queue }: ImpairSettings): boolean => queue === 'fq_codel'

/** Settings that act only together with another, and the refusal if that is missing. */
const PREREQUISITES: readonly (readonly [
  keyof ImpairSettings,
  (settings: ImpairSettings) => boolean,
  string,
])[] = [
  [
    'trace',
    ({ traceData }) => traceData !== null,
    'a trace is read only for a lab file, a node file or "putnext lab fault"',
  ],
  ['lossBurst', ({ loss }) => loss > 0, 'lossBurst needs loss, such as 1%'],
  ['queueBytes', hasRate, 'a limit in bytes needs a rate or a trace'],
  ['queueTime', hasRate, 'a limit in time needs a rate or a trace'],
  ['queue', hasRate, 'queue needs a rate or a trace'],
  ['target', hasCodel, 'target needs the queue fq_codel'],
  ['interval', hasCodel, 'interval needs the queue fq_codel'],
  ['ecn', hasCodel, 'ecn needs the queue fq_codel'],
]

function overlaid(before: ImpairSettings, change: Partial<ImpairSettings>): ImpairSettings {
  const after = { ...before }
  if (change.trace !== undefined && change.trace !== before.trace) after.traceData = null
  for (const key of Object.keys(change) as WrittenKey[])
    for (const conflict of (EXCLUSIVE_KEYS[key] ?? []) as WrittenKey[]) {
      if (change[key] && change[conflict])
        throw refusal(`${key} and ${conflict} exclude each other; remove one`)
      Object.assign(after, { [conflict]: NO_IMPAIRMENT[conflict] })
    }
  return { ...after, ...change }
}

/** `limit` and `limitBytes` follow the rate and the delay until the options name others. */
function applyChanges(before: ImpairSettings, changes: readonly Partial<ImpairSettings>[]): ImpairSettings {
  const after = changes.reduce<ImpairSettings>(overlaid, before)
  for (const [key, canAct, text] of PREREQUISITES) {
    if (canAct(after)) continue
    if (after[key] !== 0 && after[key] !== null && changes.some(change => key in change))
      throw key === 'trace' ? refusal(text) : new MissingImpairSetting('ERR_BAD_CONFIG', `impair: ${text}`)
    Object.assign(after, { [key]: NO_IMPAIRMENT[key] })
  }
  // At least one packet passes between two bursts.
  if (after.lossBurst > 0 && after.loss > after.lossBurst / (after.lossBurst + 1) && after.loss < 1)
    throw refusal(`a loss of ${percent(after.loss)} needs a longer lossBurst than ${after.lossBurst}`)
  const hasLimitBytes = before.hasLimitBytes || changes.some(({ limitBytes }) => limitBytes !== undefined)
  Object.assign(after, hasLimitBytes ? { hasLimitBytes } : { limitBytes: defaultLimitBytes(after) })
  const isDefault = changes.every(({ limit }) => limit === undefined) && before.limit === defaultLimit(before)
  return isDefault || after.queueBytes + after.queueTime > 0
    ? { ...after, limit: defaultLimit(after) }
    : after
}

/** Whether packets pass unimpaired. */
export function isPassThrough(settings: ImpairSettings): boolean {
  return settings.delay === 0 && !actsPerPacket(settings) && !settings.partition
}

/** Whether the effect differs from packet to packet, so that a GSO packet must not be treated as a single packet. */
export const actsPerPacket = (settings: ImpairSettings): boolean =>
  hasRandomImpairment(settings) || hasRate(settings)

/** Returns true if the settings include a random impairment: jitter, loss, duplication, reordering or corruption. */
export function hasRandomImpairment({
  jitter,
  loss,
  gemodel,
  duplicate,
  reorder,
  corrupt,
}: ImpairSettings): boolean {
  return jitter + loss + duplicate + reorder + corrupt > 0 || gemodel !== null
}

const percent = (share: number): string => `${Number((100 * share).toPrecision(12))}%`
const formatMs = (us: number): string => `${us / 1_000}ms`
export const FORMATTERS: Partial<Record<keyof ImpairSettings, (value: number) => string>> = {
  delay: formatMs,
  jitter: formatMs,
  target: formatMs,
  interval: formatMs,
  loss: percent,
  duplicate: percent,
  reorder: percent,
  corrupt: percent,
  rate: bits => `${bits}bit`,
}

/** The settings that differ from a perfect link, in the syntax of {@link parseImpairOptions}. */
function describeSettings(settings: ImpairSettings): Record<string, unknown> {
  const { traceData: _, queueBytes, queueTime, hasLimitBytes, ...plain } = settings
  const defaults = {
    ...NO_IMPAIRMENT,
    limit: defaultLimit(settings),
    limitBytes: hasLimitBytes ? null : settings.limitBytes,
  }
  const limit = queueBytes > 0 ? `${queueBytes}b` : queueTime > 0 ? formatMs(queueTime) : settings.limit
  const named = Object.entries({
    ...plain,
    limit,
    gemodel: settings.gemodel?.map(percent).join() ?? null,
  }).filter(([key, value]) => value !== defaults[key as keyof ImpairSettings])
  return Object.fromEntries(
    named.map(([key, value]) => [key, FORMATTERS[key as keyof ImpairSettings]?.(value as number) ?? value]),
  )
}

const formatPrefixes = (prefixes: readonly IpPrefix[]): string[] =>
  prefixes.map(({ address, length }) => `${addressText(address)}/${length}`)

function describeSelector({ name, source, destination }: PacketSelector): object {
  const end = ({ addresses, port }: EndSelector): object => ({ addresses: formatPrefixes(addresses), port })
  return { name, source: end(source), destination: end(destination) }
}

/** Converts options to a JSON value that {@link parseImpairOptions} reads back. A trace appears by its name only. */
export function describeImpairOptions(options: ImpairOptions): Record<string, unknown> {
  return {
    direction: options.direction,
    out: describeSettings(options.out),
    in: describeSettings(options.in),
    match: formatPrefixes(options.match),
    ...(options.only && { only: describeSelector(options.only) }),
    ...(options.from.length === 0 ? {} : { from: options.from.map(({ high, low }) => formatMac(high, low)) }),
    ...(options.seed === null ? {} : { seed: options.seed }),
  }
}
