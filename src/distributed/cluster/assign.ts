/** Rules that assign pieces of work to members. */

/** A member that accepts work. */
export interface Taker {
  readonly incarnation: bigint
  readonly name: string
  /** The member's relative share of the work. Greater than 0. */
  readonly weight: number
}

/** The name of a piece of work, with the member that currently owns the piece. */
export interface Assigned {
  readonly name: string
  /** The owner's incarnation. Null if there is no owner, or the owner does not accept work. */
  readonly owner: bigint | null
}

/**
 * Assigns each piece to one of `takers`, which is never empty. The function must be deterministic and identical on all
 * members. It should move few pieces, because each move pauses the work.
 * @returns the owner's incarnation (membership id) for each piece name; an omitted piece keeps its owner
 */
export type AssignmentRule = (
  pieces: readonly Assigned[],
  takers: readonly Taker[],
) => ReadonlyMap<string, bigint>

/** Assigns pieces in proportion to weight, to the nearest piece, with as few moves as possible. */
export const balanced: AssignmentRule = (pieces, takers) => {
  const held = new Map<bigint, number>(takers.map(({ incarnation }) => [incarnation, 0]))
  for (const { owner } of pieces) if (owner !== null) held.set(owner, (held.get(owner) ?? 0) + 1)
  const quotas = computeQuotas(pieces.length, takers, held)
  const result = new Map<string, bigint>()
  const homeless: string[] = []
  for (const { name, owner } of pieces) {
    const left = owner === null ? 0 : (quotas.get(owner) ?? 0)
    if (left === 0) homeless.push(name)
    else {
      quotas.set(owner!, left - 1)
      result.set(name, owner!)
    }
  }
  // Assign round-robin, so that pieces added together are spread out.
  let free = takers.filter(({ incarnation }) => quotas.get(incarnation)! > 0)
  for (let at = 0; at < homeless.length;) {
    for (const { incarnation } of free) {
      if (at === homeless.length) break
      result.set(homeless[at++]!, incarnation)
      quotas.set(incarnation, quotas.get(incarnation)! - 1)
    }
    free = free.filter(({ incarnation }) => quotas.get(incarnation)! > 0)
  }
  return result
}

/**
 * Pieces per member by weight. The remainder goes to the members furthest below their share; in a tie, to those that
 * already hold more pieces.
 */
function computeQuotas(
  count: number,
  assignees: readonly Taker[],
  held: ReadonlyMap<bigint, number>,
): Map<bigint, number> {
  const sum = assignees.reduce((total, { weight }) => total + weight, 0)
  const shares = assignees.map(({ incarnation, weight }) => {
    const share = (count * weight) / sum
    return { incarnation, quota: Math.floor(share), missing: share - Math.floor(share) }
  })
  const quotas = new Map(shares.map(({ incarnation, quota }) => [incarnation, quota]))
  const left = count - shares.reduce((total, { quota }) => total + quota, 0)
  const more = shares.toSorted(
    (a, b) => b.missing - a.missing || held.get(b.incarnation)! - held.get(a.incarnation)!,
  )
  for (const { incarnation, quota } of more.slice(0, left)) quotas.set(incarnation, quota + 1)
  return quotas
}
