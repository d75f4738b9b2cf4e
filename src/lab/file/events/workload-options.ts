/** The options of the events `ping`, `iperf` and `flows`, and those that do not go together. */

import {
  type FlowSchedule,
  WORKLOAD_CONNECTIONS_MAX,
  WORKLOAD_FLOWS_MAX,
} from '../../../node/flows/orders.ts'
import { didYouMean } from '../../../stack/base/text/did-you-mean.ts'
import { NAME_RANGE } from '../../../stack/base/text/name-range.ts'
import { type LabEvent, nodeOf, type Topology } from '../../topology/topology.ts'
import { planWorkload } from './workload-plan.ts'
import { workloadValues } from './workload-values.ts'

/** Matches any value. For options that are checked elsewhere, with their own message. */
export const ANY = /^/
/** The name of a flow in the reports, or of a transport. */
export const NAME = /^\w[\w.:%+-]{0,63}$/
/** The name of a congestion control, and its options. */
const CONTROL = /^\w[\w.:%+=/-]{0,255}$/

export const IPERF_OPTIONS = {
  rate: ANY,
  window: ANY,
  udp: ANY,
  congestion: CONTROL,
  transport: NAME,
  name: NAME,
}
export const FLOWS_OPTIONS = {
  ...{ size: ANY, sizes: ANY, count: ANY, pairs: ANY, every: ANY, arrivals: ANY, load: ANY },
  ...{ timeout: ANY, warmup: ANY, datagram: ANY, spacing: ANY, dscp: ANY, port: ANY, connections: ANY },
  ...IPERF_OPTIONS,
}

const CHOICES = { udp: ['yes', 'no'], spacing: ['even', 'poisson'], pairs: ['all'] }
const NOT_FOR_UDP = ['congestion', 'window', 'transport', 'connections']
const ONLY_FOR_UDP = ['datagram', 'spacing']
const SIZES = ['size', 'sizes']
const STARTS = ['every', 'arrivals', 'load']

function refuse({ action }: LabEvent, text: string): never {
  throw new RangeError(`${action}: ${text}`)
}

const presentKeys = ({ options }: LabEvent, keys: readonly string[]): string[] =>
  keys.filter(key => key in options)

/**
 * Gives better advice than the checks of all events would, and so comes before them.
 * @param keys - of the event's options, as they are written
 * @throws RangeError
 */
export function checkWorkloadWords(event: LabEvent, keys: readonly string[]): void {
  const known = [...Object.keys(FLOWS_OPTIONS), 'for']
  if (event.action === 'iperf') {
    const many = event.targets.find(target => NAME_RANGE.test(target) || target.includes(','))
    if (many !== undefined)
      refuse(event, `it has one sender and one receiver; for ${many}, use the event "flows"`)
    const other = Object.keys(event.options).find(key => known.includes(key) && !(key in IPERF_OPTIONS))
    if (other !== undefined) throw new RangeError(`iperf takes no "${other}": use the event "flows"`)
    return
  }
  if (event.targets.length !== 2)
    refuse(event, 'name the senders and then the receivers, as "flows a,b c" or "flows n1..8 c"')
  for (const [i, key] of keys.entries()) {
    if (!known.includes(key)) throw new RangeError(`flows takes no "${key}"; ${didYouMean(key, known)}`)
    if (keys.indexOf(key) < i) refuse(event, `"${key}" is given twice; leave one out`)
  }
}

function checkTransport(event: LabEvent): void {
  const { options } = event
  if (options['transport'] === 'udp') refuse(event, 'write "udp=yes" in place of "transport=udp"')
  if (options['udp'] !== 'yes') {
    const [idle] = presentKeys(event, ONLY_FOR_UDP)
    if (idle !== undefined) refuse(event, `"${idle}" is for UDP: add "udp=yes", or leave it out`)
    return
  }
  const [idle] = presentKeys(event, NOT_FOR_UDP)
  if (idle !== undefined) refuse(event, `"${idle}" has no effect on UDP; leave one of them out`)
  const [size] = presentKeys(event, SIZES)
  if (size !== undefined)
    refuse(
      event,
      `UDP flows have a duration, and no "${size}": write "for=10s"; "datagram=" sets a datagram's size`,
    )
  if (!('rate' in options)) refuse(event, 'UDP needs a sending rate: add "rate=2mbit"')
}

/** Checks the options that decide when flows start and end. */
function checkTiming(event: LabEvent): void {
  const { options, forMs } = event
  const [sizes, starts] = [presentKeys(event, SIZES), presentKeys(event, STARTS)]
  for (const [one, other] of [sizes, starts])
    if (other !== undefined)
      refuse(event, `"${one}" and "${other}" exclude each other; leave one of them out`)
  const isRandom = 'arrivals' in options || 'load' in options
  if (sizes.length > 0) {
    if (forMs !== undefined && starts.length === 0)
      refuse(event, 'a flow has a size or a duration: leave out "for=", or limit its time with "timeout="')
    if (forMs === undefined && isRandom && !('count' in options))
      refuse(event, 'the arrivals need an end: add "for=10s" or "count=1000"')
    return
  }
  if ('connections' in options)
    refuse(
      event,
      '"connections" is for transfers: add "size=64KiB"; for parallel flows with a duration, write "count="',
    )
  const isUdp = options['udp'] === 'yes'
  if (isUdp && isRandom && !('count' in options && 'arrivals' in options))
    refuse(
      event,
      `"${starts[0]}" starts flows; for datagrams at random times, write "rate=2mbit spacing=poisson"`,
    )
  if ('load' in options)
    refuse(event, '"load" needs the sizes of the flows: add "size=64KiB" or "sizes=FILE"')
  if (forMs === undefined)
    refuse(event, `a flow needs a duration${isUdp ? ': add' : ' or a size: add "size=64KiB" or'} "for=10s"`)
  if ('timeout' in options) refuse(event, '"timeout" is for flows with a size; these end with "for="')
  if (isRandom && !('count' in options))
    refuse(event, 'flows without a size last until the end: add "size=64KiB", or their number, as "count=8"')
}

/** Judges random arrivals by their mean, so that a file is valid for all seeds or for none. */
function checkSchedule(event: LabEvent, schedule: FlowSchedule, warmupUs: number): void {
  const { count, gapUs, isPoisson, forUs, sizes } = schedule
  if (forUs !== null && warmupUs >= forUs)
    refuse(event, 'the warm-up leaves nothing to measure: make "warmup=" shorter than "for="')
  const capacity = forUs === null || gapUs === 0 ? Number.POSITIVE_INFINITY : forUs / gapUs
  if (count === null && capacity > WORKLOAD_FLOWS_MAX)
    refuse(
      event,
      `about ${Math.round(capacity)} flows would start, and an event has at most ${WORKLOAD_FLOWS_MAX}: shorten "for="`,
    )
  if (!isPoisson && count !== null && count > Math.ceil(capacity))
    refuse(
      event,
      `only ${Math.ceil(capacity)} of ${count} flows would start in time: lengthen "for=", or shorten "every="`,
    )
  const flows = Math.min(count ?? Number.POSITIVE_INFINITY, isPoisson ? capacity : Math.ceil(capacity))
  if (flows < 1) refuse(event, 'less than one flow would start, on average: lengthen "for="')
  if (sizes !== null && (flows - 1) * gapUs < warmupUs)
    refuse(event, 'no flow would start after the warm-up, so none would be measured: shorten "warmup="')
}

/** Checks an event `iperf` or `flows`. @throws RangeError for options that are malformed, or do not go together */
export function checkWorkload(event: LabEvent, topology: Topology): void {
  const { action, options, forMs } = event
  if (forMs !== undefined && forMs < 0.001) refuse(event, 'a test needs some time: write "for=10s"')
  workloadValues(event)
  for (const [key, choices] of Object.entries(CHOICES))
    if (key in options && !choices.includes(options[key]!))
      refuse(event, `"${options[key]}" is not a value for "${key}": write ${choices.join(' or ')}`)
  checkTransport(event)
  if (action === 'flows') checkTiming(event)
  const { senders, receivers, schedule, settings, connections } = planWorkload(event, topology)
  const openConnections = (connections ?? 0) * schedule.pairs.length
  if (openConnections > WORKLOAD_CONNECTIONS_MAX)
    refuse(
      event,
      `${openConnections} connections would stay open, and an event has at most ${WORKLOAD_CONNECTIONS_MAX}: lower "connections="`,
    )
  checkSchedule(event, schedule, settings.warmupUs)
  const own = schedule.pairs.find(([from, to]) => senders[from] === receivers[to])
  if (own !== undefined && action === 'flows')
    refuse(event, `${senders[own[0]]} would send to itself: leave it out on one side, or add "pairs=all"`)
  const host = [...senders, ...receivers].find(name => nodeOf(topology, name).kind === 'linux')
  if (host !== undefined && !['tcp', 'udp'].includes(settings.transport))
    refuse(event, `${host} is a kernel host, and only a stack runs the transport "${settings.transport}"`)
}
