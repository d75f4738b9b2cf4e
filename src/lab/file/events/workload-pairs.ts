/** The senders and receivers of a workload, and the pairs that they form. */

import { type FlowSchedule, WORKLOAD_FLOWS_MAX } from '../../../node/flows/orders.ts'
import { spellOutRange } from '../../../stack/base/text/name-range.ts'
import { NODES_MAX } from '../../topology/schema.ts'

/**
 * The nodes of a target such as `a`, `n1..8` or `a,n1..8`.
 * @throws RangeError
 */
export function nodesIn(target: string): string[] {
  const names = new Set<string>()
  for (const part of target.split(',')) {
    if (part === '') throw new RangeError(`"${target}" is not a list of nodes: write "a,b", without blanks`)
    const all = spellOutRange(part, NODES_MAX)
    if (all.length === 0)
      throw new RangeError(`${part}: a range counts upwards, and has at most ${NODES_MAX} nodes, as n1..25`)
    for (const name of all) {
      if (names.has(name))
        throw new RangeError(`${name} is twice in ${target}: name it once; "count=" gives a pair more flows`)
      names.add(name)
    }
  }
  return [...names]
}

type Pairs = FlowSchedule['pairs']

function allPairs(senders: readonly string[], receivers: readonly string[]): Pairs {
  if (senders.length * receivers.length > WORKLOAD_FLOWS_MAX)
    throw new RangeError(`flows: pairs=all gives more than ${WORKLOAD_FLOWS_MAX} pairs: name fewer nodes`)
  const pairs = senders.flatMap((from, i) =>
    receivers.flatMap((to, k) => (from === to ? [] : [[i, k] as const])),
  )
  if (pairs.length === 0) throw new RangeError(`flows: ${senders[0]} would send to itself: name another node`)
  return pairs
}

/** @throws RangeError if the two sides do not fit together */
export function pairsOf(senders: readonly string[], receivers: readonly string[], isAll: boolean): Pairs {
  if (isAll) return allPairs(senders, receivers)
  if (senders.length !== receivers.length && senders.length > 1 && receivers.length > 1)
    throw new RangeError(
      `flows: ${senders.length} senders do not pair with ${receivers.length} receivers: ` +
        'name as many of each, or one node on one side, or add "pairs=all"',
    )
  const length = Math.max(senders.length, receivers.length)
  return Array.from({ length }, (_, i) => [i % senders.length, i % receivers.length])
}
