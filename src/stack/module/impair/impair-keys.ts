/** The keys of an impairment as users write them, for schemas, flags and reports. */

export interface ImpairKey {
  /** The kind of value, as help shows it; null for true or false. */
  readonly value: string | null
  readonly summary: string
}

export const IMPAIR_KEYS = {
  preset: { value: 'NAME', summary: 'use the delay, rates and queue of a typical link, such as slow-4g' },
  delay: { value: 'TIME', summary: 'delay of each packet, such as 20ms' },
  jitter: { value: 'TIME', summary: 'random variation of the delay, such as 2ms' },
  jitterReorder: { value: null, summary: 'allow jitter to reorder packets' },
  loss: { value: 'PERCENT', summary: 'percentage of packets to drop, such as 1%' },
  lossBurst: { value: 'N', summary: 'average number of consecutive packets lost in a burst' },
  gemodel: { value: 'P,R,1-H,1-K', summary: 'Gilbert-Elliott loss model, as in netem, such as 1%,25%' },
  duplicate: { value: 'PERCENT', summary: 'percentage of packets to duplicate' },
  reorder: { value: 'PERCENT', summary: 'percentage of packets to deliver out of order' },
  gap: { value: 'N', summary: 'number of packets that overtake a reordered packet' },
  corrupt: { value: 'PERCENT', summary: 'percentage of packets in which to flip a bit' },
  rate: { value: 'RATE', summary: 'bandwidth limit, such as 20mbit or 20Mbps' },
  trace: { value: 'FILE', summary: 'vary the bandwidth according to this Mahimahi trace file' },
  burst: { value: 'SIZE', summary: 'bytes that an idle link can send before the rate limit applies' },
  limit: { value: 'N', summary: 'queue size of a rate-limited link, such as 100 (packets), 64kb or 50ms' },
  queue: {
    value: 'KIND',
    summary: 'type of queue (droptail, fq_codel, or your own, such as red:min=5:max=15)',
  },
  target: { value: 'TIME', summary: 'queueing delay that fq_codel aims for' },
  interval: { value: 'TIME', summary: 'how long fq_codel lets the delay exceed its target' },
  ecn: { value: null, summary: 'make fq_codel mark ECN-capable packets instead of dropping them' },
  limitBytes: { value: 'SIZE', summary: 'maximum bytes that the link holds, including delayed packets' },
  partition: { value: null, summary: 'drop all packets' },
} as const satisfies Record<string, ImpairKey>

type WrittenValues = Readonly<Record<string, unknown>>

/** Keys that a key replaces, since they describe the same thing in another way. */
export const EXCLUSIVE_KEYS: Readonly<Record<string, readonly string[]>> = {
  rate: ['trace', 'traceData'],
  trace: ['rate', 'burst'],
  loss: ['gemodel'],
  gemodel: ['loss', 'lossBurst'],
}

/** Lays written values over others. Keys of `base` that `overrides` replaces or switches off are left out. */
export function overlayImpair<T extends WrittenValues>(base: T | null | undefined, overrides: T): T {
  const isOff = (key: string): boolean => Number.parseFloat(String(overrides[key])) === 0
  const replaced = Object.keys(EXCLUSIVE_KEYS).flatMap(key =>
    overrides[key] === undefined ? [] : EXCLUSIVE_KEYS[key]!,
  )
  if (overrides['trace'] !== undefined && overrides['trace'] !== base?.['trace']) replaced.push('traceData')
  if (overrides['preset'] !== undefined) replaced.push('delay', 'rate', 'trace', 'traceData', 'limit')
  if (isOff('loss')) replaced.push('lossBurst')
  if (isOff('rate')) replaced.push('queue', 'limit')
  if (isOff('rate') || !/^fq[-_]?codel$/i.test(String(overrides['queue'] ?? 'fq_codel')))
    replaced.push('target', 'interval', 'ecn')
  return {
    ...Object.fromEntries(Object.entries(base ?? {}).filter(([key]) => !replaced.includes(key))),
    ...overrides,
  }
}

/** Written values without the content of their trace, for everything that users read. */
export function impairForDisplay<T extends WrittenValues>(values: T): T {
  const { traceData: _, ...shown } = values
  return shown as T
}
