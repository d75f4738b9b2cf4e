/** Finds the busiest queue on the way of a connection's data. */
import type { Outline, OutlineLink, RateQueueEntry } from '../../node/watch/entries.ts'

/** Bytes from which a queue holds more than the packet that is leaving. */
const STANDING_BYTES = 1_600

export interface QueueLoad {
  readonly samples: readonly RateQueueEntry[]
  /** The link's name. */
  readonly name: string
  /** The rate of all that has passed, in bit/s. */
  readonly carried: number
  /** The share of its rate that was used, or of the time in which packets waited, if that is more. */
  readonly load: number
}

/** Data that went from one node to another. A node that is not watched is undefined. */
export interface Delivery {
  readonly from: string | undefined
  readonly to: string | undefined
  readonly bytes: number
}

export function groupsOf<Item>(items: readonly Item[], keyOf: (item: Item) => string): Map<string, Item[]> {
  const groups = new Map<string, Item[]>()
  for (const item of items) if (!groups.get(keyOf(item))?.push(item)) groups.set(keyOf(item), [item])
  return groups
}

/** The mean of a value over time. Each sample holds until the next. */
export function meanOf<Sample extends { readonly us: number }>(
  samples: readonly Sample[],
  read: (sample: Sample) => number | boolean,
): number {
  const sum = samples
    .slice(1)
    .reduce((sum, { us }, at) => sum + Number(read(samples[at]!)) * (us - samples[at]!.us), 0)
  return sum / Math.max(1, samples.at(-1)!.us - samples[0]!.us)
}

export function bottleneckOf(
  queues: readonly RateQueueEntry[],
  delivery: Delivery,
  outline?: Outline,
): QueueLoad | undefined {
  const links = outline?.links ?? []
  const loads = [...groupsOf(queues, ({ node, link }) => `${node} ${link}`).values()].flatMap(samples => {
    const { node, link: name, us } = samples[0]!
    const link =
      links.find(({ ends }) => ends.some(end => end.node === node && end.interfaces.includes(name))) ??
      links.find(one => one.name === name)
    const bytes = samples
      .slice(1)
      .reduce((sum, one, at) => sum + Math.max(0, one.bytes - samples[at]!.bytes), 0)
    // Routes are unknown here. A queue counts if it leads the right way and has carried much of the data.
    if (bytes <= delivery.bytes / 3 || (link !== undefined && !isOnWay(links, link, node, delivery)))
      return []
    const carried = (bytes * 8e6) / Math.max(1, samples.at(-1)!.us - us)
    const used =
      carried /
      Math.max(
        1,
        meanOf(samples, ({ rate }) => rate),
      )
    const load = Math.max(
      used,
      meanOf(samples, ({ queued }) => queued > STANDING_BYTES),
    )
    return { samples, name: link?.name ?? name, carried, load }
  })
  return loads.sort((one, other) => other.load - one.load)[0]
}

function isOnWay(
  links: readonly OutlineLink[],
  link: OutlineLink,
  sender: string,
  { from, to }: Delivery,
): boolean {
  const reach = (start: string, avoided: string | undefined): Set<string> => {
    const nodes = new Set(start === avoided ? [] : [start])
    const left = new Set(links.filter(one => one !== link))
    for (const node of nodes)
      for (const one of left)
        if (one.ends.some(end => end.node === node) && left.delete(one))
          for (const end of one.ends) if (end.node !== avoided) nodes.add(end.node)
    return nodes
  }
  if (from !== undefined && !reach(from, to).has(sender)) return false
  const behind = to === undefined ? undefined : reach(to, sender)
  return behind === undefined || link.ends.some(({ node }) => behind.has(node))
}
