/**
 * Assigns the numbers that a lab file omits: subnets in pools, hosts in subnets, and interfaces of nodes. They follow
 * the order of the file, but a running lab keeps its numbers when something is inserted in the middle.
 */

/** Numbers by category and name: `{ nodes: { n1: 1, n2: 2 } }`. */
export type GivenNumbers = Readonly<Record<string, Readonly<Record<string, number>>>>

/** The category under which a segment's hosts are numbered. */
export const hostsOfSegment = (name: string): string => `hosts of ${name}`

const always = (): boolean => true

const read = (numbers: GivenNumbers, category: string, name: string): number | undefined =>
  Object.hasOwn(numbers, category) && Object.hasOwn(numbers[category]!, name)
    ? numbers[category]![name]
    : undefined

export class NumberAllocator {
  readonly assigned: Record<string, Record<string, number>> = {}
  private readonly previous: GivenNumbers
  private readonly taken = new Map<string, Set<number>>()
  /** Per pool, the lowest number that may still be free. */
  private readonly next = new Map<string, number>()

  /** @param previous - numbers that are in use, and are not given out again */
  constructor(previous: GivenNumbers = {}) {
    this.previous = previous
  }

  /**
   * Returns the number already assigned to one of the names, or else assigns the first free number.
   * @param names - aliases of the same thing
   * @param isFree - false for a number that the file explicitly assigns to something else
   */
  assign(
    category: string,
    names: readonly string[],
    first: number,
    isFree: (n: number) => boolean = always,
  ): number {
    const taken = this.taken.get(category) ?? new Set()
    this.taken.set(category, taken)
    const candidates = names.map(name => read(this.previous, category, name))
    let number = candidates.find(each => each !== undefined && !taken.has(each) && isFree(each))
    if (number === undefined) {
      const inUse = new Set(
        Object.hasOwn(this.previous, category) ? Object.values(this.previous[category]!) : [],
      )
      number = this.next.get(category) ?? first
      while (taken.has(number) || inUse.has(number) || !isFree(number)) number++
      this.next.set(category, number + 1)
    }
    taken.add(number)
    this.assigned[category] ??= {}
    for (const name of names) this.assigned[category][name] = number
    return number
  }

  /** A number that was already given. */
  of(category: string, name: string): number {
    return this.assigned[category]![name]!
  }
}

/** The numbers given before, limited to things that still exist. */
export function pruneNumbers(before: GivenNumbers, now: GivenNumbers): GivenNumbers {
  const retained = Object.entries(before).map(([category, numbers]) => {
    const needed = Object.entries(numbers).filter(([name]) => read(now, category, name) !== undefined)
    return [category, Object.fromEntries(needed)] as const
  })
  return Object.fromEntries(retained)
}
