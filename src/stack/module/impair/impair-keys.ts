/** The keys of an impairment as users write them, for schemas, flags and reports. */

export interface ImpairKey {
  /** The kind of value, as help shows it; null for true or false. */
  readonly value: string | null
  readonly summary: string
}

export const IMPAIR_KEYS = {
  preset: { value: 'NAME', summary: 'delay, rates and queue of a known link, as slow-4g' },
  delay: { value: 'TIME', summary: 'delay of each packet, as 20ms' },
  jitter: { value: 'TIME', summary: 'random part of the delay, as 2ms' },
  jitterReorder: { value: null, summary: 'jitter lets packets overtake each other' },
  loss: { value: 'PERCENT', summary: 'packets that get lost, as 1%' },
  lossBurst: { value: 'N', summary: 'mean number of packets that are lost in a row' },
  gemodel: { value: 'P,R,1-H,1-K', summary: 'Gilbert-Elliott loss as in netem, as 1%,25%' },
  duplicate: { value: 'PERCENT', summary: 'packets that come twice' },
  reorder: { value: 'PERCENT', summary: 'packets that others overtake' },
  gap: { value: 'N', summary: 'packets that overtake a reordered one' },
  corrupt: { value: 'PERCENT', summary: 'packets that arrive with a wrong bit' },
  rate: { value: 'RATE', summary: 'bits a second, as 20mbit or 20Mbps' },
  trace: { value: 'FILE', summary: "a rate that follows a trace in Mahimahi's format" },
  burst: { value: 'SIZE', summary: 'bytes that pass before the rate applies' },
  limit: { value: 'N', summary: 'size of the queue in front of the rate: 100 (packets), 64kb or 50ms' },
  queue: { value: 'KIND', summary: 'droptail, fq_codel, or a queue of your own as red:min=5:max=15' },
  target: { value: 'TIME', summary: 'queueing delay that fq_codel aims for' },
  interval: { value: 'TIME', summary: 'how long fq_codel lets the delay exceed its target' },
  ecn: { value: null, summary: 'fq_codel marks packets that allow it, and drops only others' },
  limitBytes: { value: 'SIZE', summary: 'all bytes that the link holds, delayed ones too' },
  partition: { value: null, summary: 'no packet passes' },
} as const satisfies Record<string, ImpairKey>

type WrittenValues = Readonly<Record<string, unknown>>

/** Keys that a key replaces, since they describe the same thing in another way. */
export const RIVALS: Readonly<Record<string, readonly string[]>> = {
  rate: ['trace', 'traceData'],
  trace: ['rate', 'burst'],
  loss: ['gemodel'],
  gemodel: ['loss', 'lossBurst'],
}

/** Lays written values over others. Keys of `base` that `over` replaces or switches off are left out. */
export function overlayImpair<T extends WrittenValues>(base: T | null | undefined, over: T): T {
  const isOff = (key: string): boolean => Number.parseFloat(String(over[key])) === 0
  const gone = Object.keys(RIVALS).flatMap(key => (over[key] === undefined ? [] : RIVALS[key]!))
  if (over['trace'] !== undefined && over['trace'] !== base?.['trace']) gone.push('traceData')
  if (over['preset'] !== undefined) gone.push('delay', 'rate', 'trace', 'traceData', 'limit')
  if (isOff('loss')) gone.push('lossBurst')
  if (isOff('rate')) gone.push('queue', 'limit')
  if (isOff('rate') || !/^fq[-_]?codel$/i.test(String(over['queue'] ?? 'fq_codel')))
    gone.push('target', 'interval', 'ecn')
  return { ...Object.fromEntries(Object.entries(base ?? {}).filter(([key]) => !gone.includes(key))), ...over }
}

/** Written values without the content of their trace, for everything that people read. */
export function shownImpair<T extends WrittenValues>(values: T): T {
  const { traceData: _, ...shown } = values
  return shown as T
}
