/** Unites the reports of a node's processors into one description. Settings come from the first of each list. */
import { type Counters, sumCounters } from '../../stack/base/counters.ts'
import { type InstanceView, type StreamView, UNNAMED_SHOWN_MAX } from '../plumbing/plumbing.ts'

/** The streams of one processor. */
export interface ProcessorStreams {
  readonly views: readonly StreamView[]
  /** Names of those that other processors may have too. */
  readonly common: readonly string[]
}

type Description = Readonly<Record<string, unknown>>
/** Unites the values that the processors have for one key. */
type MergeRule = (values: never[]) => unknown
type MergeRules = Readonly<Record<string, MergeRule>>

/** Groups by key, in the order of first appearance. */
function groups<Item>(items: readonly Item[], keyOf: (item: Item) => unknown): Item[][] {
  return [...Map.groupBy(items, keyOf).values()]
}

/** Keys without a rule keep the first value. */
const record =
  (rules: MergeRules) =>
  (all: readonly Description[]): Description =>
    Object.fromEntries(
      Object.entries(all[0]!).map(([key, value]) => [
        key,
        Object.hasOwn(rules, key)
          ? rules[key]!(all.map(one => one[key]).filter(one => one !== undefined) as never[])
          : value,
      ]),
    )

const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0)
const concat = (lists: readonly unknown[][]): unknown[] => lists.flat()
const listBy =
  (key: string, rules: MergeRules = {}) =>
  (lists: readonly Description[][]): Description[] =>
    groups(lists.flat(), one => one[key]).map(record(rules))

const LISTENER: MergeRules = { waiting: sum, accepted: sum, overflowed: sum }
const TCP: MergeRules = {
  ...LISTENER,
  memoryUsed: sum,
  delivering: sum,
  connectionsNotShown: sum,
  states: sumCounters,
  listeners: listBy('local', LISTENER),
  connections: concat,
}
const UDP: MergeRules = { endpoints: concat }
const IP: MergeRules = {
  interfaces: listBy('name', { packetsIn: sum, packetsOut: sum }),
  pathMtu: listBy('destination', { mtu: (values: number[]) => Math.min(...values) }),
  reassembly: sumCounters,
  routeCacheMisses: sum,
}

/** Only a watch reports `messages` and `copied`. */
const QUEUE = record({ bytes: sum, messages: sum, full: (values: boolean[]) => values.includes(true) })
const INSTANCE: MergeRules = { counters: sumCounters, copied: sumCounters, read: QUEUE, write: QUEUE }

const BACKLOG = record({ bytes: sum })

/** The state that Putnext's own modules show among their settings, by module. */
const SETTINGS: ReadonlyMap<string, MergeRules> = new Map([
  ['ip', IP],
  ['tcp', TCP],
  ['udp', UDP],
  [
    'impair',
    {
      waiting: record({ out: sumCounters, in: sumCounters }),
      bottleneck: record({ out: BACKLOG, in: BACKLOG }),
    },
  ],
  ['capture', { seen: sum, recorded: sum, bytes: sum, notRecorded: sum }],
])

/** @param all - the results of `Network.describe` */
export const mergeNetworks = (all: readonly unknown[]): unknown =>
  record({ ...IP, tcp: record(TCP), udp: record(UDP) })(all as Description[])

/** Adds up counters that are grouped by part. */
export function mergeParts<Parts extends Readonly<Record<keyof Parts, object>>>(
  all: readonly Parts[],
): Parts {
  const parts = groups(
    all.flatMap(one => Object.entries(one) as [string, Counters][]),
    ([name]) => name,
  )
  return Object.fromEntries(
    parts.map(same => [same[0]![0], sumCounters(same.map(([, counters]) => counters))]),
  ) as Parts
}

/** A stream as one processor has it. */
export interface ProcessorStream {
  readonly index: number
  readonly view: StreamView
}

/** @param all - by processor; undefined for one that has never answered */
export function mergeStreams(all: readonly (ProcessorStreams | undefined)[]): StreamView[] {
  const held = all.flatMap((streams, index) => {
    const common = new Set(streams?.common)
    const seen = new Map<string, number>()
    return (streams?.views ?? []).map(view => {
      const { name } = view
      seen.set(name, (seen.get(name) ?? 0) + 1)
      return { index, view, key: common.has(name) ? `${seen.get(name)} ${name}` : null }
    })
  })
  const single = new Set(
    interleave(
      groups(
        held.filter(({ key }) => key === null),
        ({ index }) => index,
      ),
    ),
  )
  return groups(
    held.filter(one => one.key !== null || single.has(one)),
    one => one.key ?? one,
  ).map(mergeStream)
}

/** As many connections as one node shows, evenly from all processors. */
function interleave<Item>(lists: readonly Item[][]): Item[] {
  return Array.from({ length: UNNAMED_SHOWN_MAX }, (_, at) => lists.flatMap(list => list[at] ?? []))
    .flat()
    .slice(0, UNNAMED_SHOWN_MAX)
}

export function mergeStream(held: readonly ProcessorStream[]): StreamView {
  const labels: string[] = []
  for (const { view } of held) {
    let at = 0
    for (const { label } of view.instances) {
      if (!labels.includes(label)) labels.splice(at, 0, label)
      at = labels.indexOf(label) + 1
    }
  }
  const instances = labels.map(label => {
    const having = held.flatMap(({ index, view }) =>
      view.instances.filter(one => one.label === label).map(instance => ({ index, instance })),
    )
    const united = mergeInstance(having.map(({ instance }) => instance))
    return having.length >= held.length ? united : { ...united, onlyOn: having.map(({ index }) => index) }
  })
  const error = held.find(({ view }) => view.error !== null)?.view.error ?? null
  return { ...held[0]!.view, error, instances, processors: held.map(({ index }) => index) }
}

function mergeInstance(all: readonly InstanceView[]): InstanceView {
  const first = all[0]!
  const wrongPacket = all.find(one => one.wrongPacket !== undefined)?.wrongPacket
  const rules = SETTINGS.get(first.module)
  const settings = all.map(one => one.settings as Description | null).filter(one => one !== null)
  return {
    ...first,
    ...record(INSTANCE)(all.map(one => ({ ...one }))),
    ...(wrongPacket !== undefined && { wrongPacket }),
    settings: rules === undefined || settings.length === 0 ? first.settings : record(rules)(settings),
  }
}
