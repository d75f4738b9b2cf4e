/** Reads the values of the options of `iperf` and `flows`, each by itself. */

import {
  FLOW_BYTES_MIN,
  FLOW_DATAGRAM_BYTES_MIN,
  PAIR_CONNECTIONS_MAX,
  WORKLOAD_FLOWS_MAX,
} from '../../../node/flows/orders.ts'
import { parseBytes } from '../../../stack/base/text/quantities.ts'
import { parseRate, parseTime } from '../../../stack/base/text/units.ts'
import { DSCP } from '../../../stack/inet/filter/rules/value-types.ts'
import type { LabEvent } from '../../topology/topology.ts'

/** Size of the largest flow, in bytes. */
export const FLOW_BYTES_MAX = 2 ** 40
/** The largest `window=`, in bytes. */
export const WINDOW_BYTES_MAX = 64 * 1024 * 1024
const DAY_US = 86_400e6

interface ValueForm {
  /** @returns NaN if the text is malformed */
  read(text: string): number
  readonly min: number
  readonly max: number
  /** Completes "is not …". */
  readonly noun: string
  readonly example: string
}

const parseInteger = (text: string): number => (/^(\d+|0x[\da-f]+)$/i.test(text) ? Number(text) : Number.NaN)
const timeUs = (text: string): number => (text === '0' ? 0 : Math.round(parseTime(text, 1)))
const dscp = (text: string): number => DSCP.names!.get(text.toLowerCase()) ?? parseInteger(text)

/** Parses `200/s` or `30/min`. @returns the number in one second */
function parsePerSecond(text: string): number {
  const [, amount, unit] = /^(\d+(?:\.\d+)?)\/(\D+)$/.exec(text) ?? []
  return (Number(amount) * 1e6) / parseTime(`1${unit}`, 1)
}

const form = (
  read: ValueForm['read'],
  min: number,
  max: number,
  noun: string,
  example: string,
): ValueForm => ({
  read,
  min,
  max,
  noun,
  example,
})

/** Times are read as µs, sizes as bytes, and rates as bit/s. */
const FORMS = {
  size: form(
    parseBytes,
    FLOW_BYTES_MIN,
    FLOW_BYTES_MAX,
    `a size from ${FLOW_BYTES_MIN} bytes to 1TiB`,
    '64KiB',
  ),
  count: form(parseInteger, 1, WORKLOAD_FLOWS_MAX, `a number of flows from 1 to ${WORKLOAD_FLOWS_MAX}`, '8'),
  connections: form(
    parseInteger,
    1,
    PAIR_CONNECTIONS_MAX,
    `a number of connections from 1 to ${PAIR_CONNECTIONS_MAX}`,
    '4',
  ),
  every: form(timeUs, 1, DAY_US, 'a time from 1us to 1d', '200ms'),
  arrivals: form(parsePerSecond, Number.MIN_VALUE, Number.MAX_VALUE, 'a number of flows per time', '200/s'),
  load: form(parseRate, 1, Number.MAX_VALUE, 'a rate', '5mbit'),
  timeout: form(timeUs, 1_000, DAY_US, 'a time from 1ms to 1d', '2min'),
  warmup: form(timeUs, 0, Number.MAX_VALUE, 'a time', '5s'),
  rate: form(parseRate, 1, Number.MAX_VALUE, 'a rate', '2mbit'),
  window: form(parseBytes, 4_096, WINDOW_BYTES_MAX, 'a size from 4KiB to 64MiB', '64KiB'),
  datagram: form(
    parseBytes,
    FLOW_DATAGRAM_BYTES_MIN,
    65_507,
    `a size from ${FLOW_DATAGRAM_BYTES_MIN} to 65507 bytes`,
    '1000',
  ),
  dscp: form(dscp, 0, 63, 'a number from 0 to 63, or a name such as ef, af41 or cs1', 'ef'),
  port: form(parseInteger, 1, 65_535, 'a port from 1 to 65535', '5001'),
} satisfies Record<string, ValueForm>

export type WorkloadValues = { readonly [Key in keyof typeof FORMS]?: number }

/** @throws RangeError for a value that is malformed, or out of its range */
export function workloadValues({ action, options }: LabEvent): WorkloadValues {
  const values: Record<string, number> = {}
  for (const [key, { read, min, max, noun, example }] of Object.entries(FORMS)) {
    const text = options[key]
    if (text === undefined) continue
    const value = read(text)
    if (!(value >= min && value <= max))
      throw new RangeError(`${action}: "${text}" is not ${noun}: write "${key}=${example}"`)
    values[key] = value
  }
  return values
}
