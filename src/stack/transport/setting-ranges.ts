/** The valid ranges of settings, by unit, and their checks. Configurations, commands and programs all use them. */

import { type ErrorCode, StackError } from '../base/errors.ts'
import { checkKnownKeys } from '../base/text/did-you-mean.ts'
import { parseBytes } from '../base/text/quantities.ts'
import { parseTimeMs } from '../base/text/units.ts'
import { CONGESTION_CONTROLS, type KnownControls, readCongestion } from './congestion/controls.ts'
import { CONNECTION_SETTINGS, type ConnectionSettings, TCP_SETTINGS, type TcpSettings } from './settings.ts'

export type SettingUnit = 'bytes' | 'ms' | 'count'

export interface SettingRange {
  readonly min: number
  readonly max: number
  readonly unit: SettingUnit
  /** One-sentence description of the setting. */
  readonly text: string
  /** The meaning of each number, if the setting is a choice rather than an amount. */
  readonly choices?: string
}

const KIB = 1024
const MIB = 1024 * KIB
const GIB = 1024 * MIB
const HOUR = 3_600_000

const bytes = (min: number, max: number, text: string): SettingRange => ({ min, max, unit: 'bytes', text })
const ms = (min: number, max: number, text: string): SettingRange => ({ min, max, unit: 'ms', text })
const count = (min: number, max: number, text: string): SettingRange => ({ min, max, unit: 'count', text })
const choice = (max: number, text: string, choices: string): SettingRange => ({
  ...count(0, max, `${text}: ${choices}`),
  choices,
})
const onOff = (text: string): SettingRange => choice(1, text, '0 off, 1 on')

/** The settings that are numbers. */
export type TcpAmount = Exclude<keyof TcpSettings, 'congestion'>

export const CONGESTION_TEXT =
  'Congestion control of new connections: cubic, newreno, bbr, or one from a file. Options follow the name, as in cubic:beta=0.8'

export const TCP_SETTING_RANGES: Readonly<Record<TcpAmount, SettingRange>> = {
  memoryBytes: bytes(
    MIB,
    2 * GIB - 1,
    'Maximum memory for all connections together. The default grows with larger buffers',
  ),
  receiveBytes: bytes(2 * KIB, GIB, "Initial size of a connection's receive buffer"),
  receiveBytesMax: bytes(2 * KIB, GIB, 'Maximum size of an auto-tuned receive buffer'),
  sendBytes: bytes(2 * KIB, GIB, "Initial size of a connection's send buffer"),
  sendBytesMax: bytes(2 * KIB, GIB, 'Maximum size of an auto-tuned send buffer'),
  autoTuning: onOff('Grow buffers automatically to suit the path'),
  timestamps: onOff('Timestamps (RFC 7323)'),
  sack: onOff('Selective acknowledgments (RFC 2018)'),
  windowScaling: onOff('Windows above 64 KiB (RFC 7323)'),
  ecn: choice(
    2,
    'ECN (RFC 3168)',
    '0 never, 1 if the peer requests it or the congestion control needs it, 2 always request it',
  ),
  synCookies: choice(2, 'SYN cookies', '0 never, 1 when too many connections are half open, 2 always'),
  synBacklog: count(1, 1_048_576, 'Maximum number of half-open connections for all listeners together'),
  synRetries: count(0, 127, 'Number of SYN retransmissions'),
  synAckRetries: count(0, 127, 'Number of SYN-ACK retransmissions'),
  r1Retries: count(
    0,
    127,
    'Number of retransmissions after which TCP rechecks the route and reports trouble',
  ),
  r2Ms: ms(1_000, 24 * HOUR, 'How long TCP retransmits before it gives up'),
  rtoInitialMs: ms(10, 60_000, 'Retransmission timeout before the first RTT measurement'),
  rtoMinMs: ms(1, 60_000, 'Minimum retransmission timeout'),
  rtoMaxMs: ms(1_000, 600_000, 'Maximum retransmission timeout'),
  delayedAckMs: ms(0, 500, 'How long an acknowledgment may wait (at most 500 ms, RFC 9293)'),
  keepIdleMs: ms(1_000, 24 * HOUR, 'Idle time before the first keep-alive probe, if keep-alive is enabled'),
  keepIntervalMs: ms(1_000, HOUR, 'Time between keep-alive probes'),
  keepProbes: count(1, 127, 'Number of unanswered keep-alive probes that end a connection'),
  timeWaitMs: ms(0, HOUR, 'How long TIME-WAIT lasts: twice the maximum segment lifetime'),
  timeWaitMax: count(0, 1_048_576, 'Maximum number of connections in TIME-WAIT, which use 76 bytes each'),
  finWait2Ms: ms(1_000, HOUR, 'How long FIN-WAIT-2 of a closed socket lasts'),
  connectionsMax: count(1, 4_194_304, 'Maximum number of connections'),
  zeroWindowPerSource: count(
    1,
    1_048_576,
    'Maximum number of connections per peer that are stalled by a zero window',
  ),
  challengeAcksPerSecond: count(0, 1_000_000, 'Maximum challenge ACKs per connection and second (RFC 5961)'),
  resetsPerSecond: count(0, 10_000_000, 'Maximum resets per second in reply to stray segments'),
  reassemblySegments: count(
    1,
    1_048_576,
    'Maximum number of out-of-order segments per connection. The default grows with larger buffers',
  ),
  initialWindowSegments: count(1, 64, 'Initial congestion window in segments (RFC 6928)'),
  mssMin: bytes(28, 1_460, 'Lower limit for the maximum segment size (MSS) that a peer announces'),
  mtuProbing: choice(2, 'Path MTU probing', '0 never, 1 when a black hole is suspected, 2 always'),
  pacing: onOff('Spread segments over the round trip'),
  portFirst: count(1, 65_535, 'Lowest ephemeral port'),
  portLast: count(1, 65_535, 'Highest ephemeral port'),
}

/** Pairs of settings in which the first must not exceed the second. */
const ORDERED: readonly (readonly [TcpAmount, TcpAmount])[] = [
  ['receiveBytes', 'receiveBytesMax'],
  ['sendBytes', 'sendBytesMax'],
  ['rtoMinMs', 'rtoInitialMs'],
  ['rtoInitialMs', 'rtoMaxMs'],
  ['portFirst', 'portLast'],
]

/** Valid ranges of connection settings. 0 always means the stack's default. */
const CONNECTION_RANGES: Readonly<Record<string, SettingRange>> = {
  keepIdleMs: ms(1, 24 * HOUR, ''),
  keepIntervalMs: ms(1, 24 * HOUR, ''),
  keepProbes: count(1, 127, ''),
  userTimeoutMs: ms(1, 24 * HOUR, ''),
  ttl: count(1, 255, ''),
  trafficClass: count(0, 255, ''),
  maxSegment: bytes(48, 65_495, ''),
  receiveBytes: bytes(2 * KIB, GIB, ''),
  firstReceiveBytes: bytes(2 * KIB, GIB, ''),
  sendBytes: bytes(2 * KIB, GIB, ''),
}

/** Parses a setting's value: `65536`, `"64KiB"`, `"1.5s"`, `true`. Returns NaN if it is invalid. */
function toNumber(value: unknown, unit: SettingUnit): number {
  if (typeof value === 'number') return value
  if (typeof value === 'boolean') return unit === 'count' ? Number(value) : Number.NaN
  if (typeof value === 'string' && unit === 'bytes') return parseBytes(value)
  if (typeof value !== 'string') return Number.NaN
  if (/^\d+(?:\.\d+)? ?$/.test(value)) return Number(value)
  return unit === 'ms' ? parseTimeMs(value) : Number.NaN
}

const EXAMPLE = { bytes: ' bytes (or as 64KiB)', ms: ' milliseconds (or as 30s)', count: '' } as const

/** Describes the problem with a value; null if there is none. */
export function findRangeProblem(value: unknown, { min, max, unit, choices }: SettingRange): string | null {
  const number = toNumber(value, unit)
  return Number.isInteger(number) && number >= min && number <= max
    ? null
    : `has to be ${min} to ${max}${choices === undefined ? EXAMPLE[unit] : ` (${choices})`}`
}

type Fields = Readonly<Record<string, unknown>>

function asFields(subject: string, value: unknown, known: readonly string[], code: ErrorCode): Fields {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw new StackError(code, `${subject}: settings are given by name`)
  checkKnownKeys(subject, value, known, code, 'setting')
  return value as Fields
}

/**
 * Validates stack settings from outside. The result has only the settings that were given.
 * @param before - the current settings, since some are only valid in combination
 * @param bad - makes the error for a wrong value
 * @throws StackError `ERR_BAD_CONFIG`, naming the setting and its range
 */
export function readTcpSettings(
  value: unknown,
  before: Readonly<TcpSettings> = TCP_SETTINGS,
  controls: KnownControls = CONGESTION_CONTROLS,
  bad = (problem: string): Error => new StackError('ERR_BAD_CONFIG', `tcp: ${problem}`),
): Partial<TcpSettings> {
  const names = Object.keys(TCP_SETTING_RANGES) as TcpAmount[]
  const given = asFields('tcp', value, [...names, 'congestion'], 'ERR_BAD_CONFIG')
  const read: Partial<TcpSettings> = {}
  if (given['congestion'] !== undefined) {
    const name = readCongestion(given['congestion'], controls, 'ERR_BAD_CONFIG')
    if (name === undefined) throw bad(`congestion has to be ${[...controls.keys()].join(' or ')}`)
    read.congestion = name
  }
  for (const name of names) {
    if (given[name] === undefined) continue
    const range = TCP_SETTING_RANGES[name]
    const problem = findRangeProblem(given[name], range)
    if (problem !== null) throw bad(`${name} ${problem}`)
    Object.assign(read, { [name]: toNumber(given[name], range.unit) })
  }
  const merged = { ...before, ...read }
  for (const [low, high] of ORDERED) {
    if (merged[low] > merged[high])
      throw bad(`${low} (${merged[low]}) must not be more than ${high} (${merged[high]})`)
  }
  return read
}

/**
 * Validates connection settings from outside, and applies them on top of `before`.
 * @param controls - the stack's congestion controls
 * @throws StackError `ERR_BAD_ARGUMENT`, naming the setting and its range
 */
export function readConnectionSettings(
  value: unknown,
  before: ConnectionSettings,
  controls: KnownControls = CONGESTION_CONTROLS,
): ConnectionSettings {
  const names = Object.keys(CONNECTION_SETTINGS)
  const given = asFields('connection', value, names, 'ERR_BAD_ARGUMENT')
  const read: Record<string, unknown> = { ...before }
  for (const [name, requested] of Object.entries(given))
    if (requested !== undefined) read[name] = checkSetting(name, requested, controls)
  return read as unknown as ConnectionSettings
}

function checkSetting(name: string, value: unknown, controls: KnownControls): unknown {
  const refuse = (what: string): never => {
    throw new StackError('ERR_BAD_ARGUMENT', `connection: ${name} ${what}`)
  }
  const range = CONNECTION_RANGES[name]
  if (range !== undefined) {
    const number = toNumber(value, range.unit)
    const problem = number === 0 ? null : findRangeProblem(value, range)
    return problem === null ? number : refuse(`${problem}, or 0 for the stack's own`)
  }
  if (name === 'congestion')
    return (
      readCongestion(value, controls) ??
      refuse(`has to be ${[...controls.keys()].join(' or ').replace('newreno', 'newreno (reno)')}`)
    )
  return typeof value === 'boolean' ? value : refuse('has to be true or false')
}
