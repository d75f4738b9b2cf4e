/**
 * Records sorted by key, in a B+ tree. A key is a string with one character per byte, so that keys compare as bytes do.
 * A record may exist at some revisions and not at others. Each node knows how many of its records exist, so that a range
 * is counted, and its deleted keys are passed, without looking at them.
 */

export interface Keyed {
  readonly key: string
  /** Set by {@link SortedKeys}. */
  leaf: KeyNode<this> | null
}

/** A leaf has only records, any other node only children. Only the root can be empty. */
interface KeyNode<T> {
  /** Separates it from the node before it. It means nothing in a first child. */
  readonly key: string
  parent: KeyNode<T> | null
  readonly children: KeyNode<T>[]
  readonly records: T[]
  /** Number of records below it that exist now. */
  existing: number
  /** `existing` holds for this revision and all later ones. */
  since: number
  /** The earlier revision that was last counted, and its count: the pages of a range share a revision. */
  pastRevision: number
  pastExisting: number
}

/** The keys from `start` to before `end`; with an `end` of null, all that follow. */
export interface KeyBounds {
  readonly start: string
  readonly end: string | null
}

/** A count, and the key at which to continue it; null if it is complete. */
export interface PartialCount {
  count: number
  next: string | null
}

/** Maximum records or children of a node. */
const NODE_MAX = 64
const UNKNOWN = -1
/** Later than any revision. */
export const NOW = Number.POSITIVE_INFINITY

export class SortedKeys<T extends Keyed> {
  private root = newNode<T>('', [], [])
  /**
   * Cache of the keys that were looked up. A map of all keys would be slow to build, and most keys of a large store are
   * never looked up.
   */
  private readonly cache = new Map<string, T>()
  private readonly existsAt: (record: T, revision: number) => boolean
  private readonly nodeMax: number

  /** @param existsAt - each change of its answer must be reported with {@link changed} */
  constructor(existsAt: (record: T, revision: number) => boolean, nodeMax = NODE_MAX) {
    this.existsAt = existsAt
    this.nodeMax = nodeMax
  }

  /** Number of records that exist now. */
  get existing(): number {
    return this.root.existing
  }

  get(key: string): T | undefined {
    const known = this.cache.get(key)
    if (known !== undefined) return known
    const { records } = this.leafOf(key)
    const record = records[lowerBound(records, key)]
    if (record?.key !== key) return undefined
    this.cache.set(key, record)
    return record
  }

  /** Adds a record whose key is new, and which does not exist yet. */
  add(record: T): void {
    const leaf = this.leafOf(record.key)
    const at = lowerBound(leaf.records, record.key)
    if (at === leaf.records.length) leaf.records.push(record)
    else leaf.records.splice(at, 0, record)
    record.leaf = leaf
    if (leaf.records.length <= this.nodeMax) return
    // Appending in key order, as from a snapshot, leaves full leaves rather than half-full ones.
    const isLast = at === this.nodeMax && isLastNode(leaf)
    const moved = leaf.records.splice(isLast ? at : this.nodeMax >> 1)
    const next = newNode(moved[0]!.key, [], moved)
    for (const one of moved) {
      one.leaf = next
      if (this.existsAt(one, NOW)) next.existing++
    }
    this.addSplit(leaf, next)
  }

  /** @param next - has taken over the last part of `node` */
  private addSplit(node: KeyNode<T>, next: KeyNode<T>): void {
    if (node.parent === null) this.root = newNode('', [node], [])
    const parent = node.parent!
    node.existing -= next.existing
    node.pastRevision = UNKNOWN
    next.since = node.since
    next.parent = parent
    parent.children.splice(parent.children.indexOf(node) + 1, 0, next)
    if (parent.children.length <= this.nodeMax) return
    const moved = parent.children.splice(this.nodeMax >> 1)
    this.addSplit(parent, newNode(moved[0]!.key, moved, []))
  }

  /** Notes that a record began (1) or ceased (-1) to exist at a revision. */
  changed(record: T, by: 1 | -1, revision: number): void {
    for (let node = record.leaf; node !== null; node = node.parent) {
      node.existing += by
      if (revision > node.since) node.since = revision
    }
  }

  /** Deletes a record that exists at no revision that can still be read. */
  delete(record: T): void {
    this.cache.delete(record.key)
    let node = record.leaf!
    node.records.splice(node.records.indexOf(record), 1)
    for (; node.parent !== null && node.records.length + node.children.length === 0; node = node.parent)
      node.parent.children.splice(node.parent.children.indexOf(node), 1)
  }

  /**
   * Visits the records of a span, in order; nothing may be added or deleted meanwhile.
   * @param visit - returns false to stop
   * @param revision - if given, records that do not exist then may be left out
   */
  visit(span: KeyBounds, visit: (record: T) => boolean, revision?: number, isDescending = false): void {
    const walk = (node: KeyNode<T>): boolean => {
      if (revision !== undefined && cachedCount(node, revision) === 0) return true
      const [from, to] = indexRange(node, span)
      const isLeaf = node.children.length === 0
      for (let i = from; i < to; i++) {
        const at = isDescending ? from + to - 1 - i : i
        if (!(isLeaf ? visit(node.records[at]!) : walk(node.children[at]!))) return false
      }
      return true
    }
    walk(this.root)
  }

  /**
   * Counts the records of a span that exist at a revision. It examines those at the span's ends, and those near a record
   * that began or ceased to exist later.
   * @param max - it stops at the next leaf once it has examined this many
   */
  count(span: KeyBounds, revision: number, max: number): PartialCount {
    const result: PartialCount = { count: 0, next: null }
    let examined = 0
    const walk = (node: KeyNode<T>, hasStart: boolean, hasEnd: boolean): void => {
      const isComplete = !hasStart && !hasEnd
      const known = cachedCount(node, revision)
      if (known === 0 || (isComplete && known !== UNKNOWN)) {
        result.count += known
        return
      }
      const before = result.count
      const [from, to] = indexRange(node, span)
      for (let i = from; i < to && result.next === null; i++)
        if (node.children.length > 0) walk(node.children[i]!, hasStart && i === from, hasEnd && i === to - 1)
        else if (i === from && examined >= max) result.next = node.records[i]!.key
        else {
          examined++
          if (this.existsAt(node.records[i]!, revision)) result.count++
        }
      if (!isComplete || result.next !== null) return
      node.pastRevision = revision
      node.pastExisting = result.count - before
    }
    walk(this.root, true, span.end !== null)
    return result
  }

  private leafOf(key: string): KeyNode<T> {
    let node = this.root
    while (node.children.length > 0) node = node.children[childIndex(node, key)]!
    return node
  }
}

/** Adopts the children. The caller counts the records. */
function newNode<T>(key: string, children: KeyNode<T>[], records: T[]): KeyNode<T> {
  const node: KeyNode<T> = {
    key,
    parent: null,
    children,
    records,
    existing: 0,
    since: 0,
    pastRevision: UNKNOWN,
    pastExisting: 0,
  }
  for (const child of children) {
    child.parent = node
    node.existing += child.existing
    node.since = Math.max(node.since, child.since)
  }
  return node
}

const isLastNode = <T>(node: KeyNode<T>): boolean =>
  node.parent === null || (node.parent.children.at(-1) === node && isLastNode(node.parent))

function cachedCount<T>(node: KeyNode<T>, revision: number): number {
  if (revision >= node.since) return node.existing
  return revision === node.pastRevision ? node.pastExisting : UNKNOWN
}

/** The indexes of a node's records in a span, or of its children that may have some: the first, and the one behind. */
function indexRange<T extends Keyed>(node: KeyNode<T>, { start, end }: KeyBounds): [number, number] {
  const { children, records } = node
  if (children.length > 0)
    return [childIndex(node, start), end === null ? children.length : childIndex(node, end) + 1]
  return [lowerBound(records, start), end === null ? records.length : lowerBound(records, end)]
}

/** The index of the child in which a key belongs. */
function childIndex<T>({ children }: KeyNode<T>, key: string): number {
  let [low, high] = [0, children.length - 1]
  // Keys often arrive in order.
  if (children[high]!.key <= key) return high
  while (low < high) {
    const middle = (low + high + 1) >> 1
    if (children[middle]!.key <= key) low = middle
    else high = middle - 1
  }
  return low
}

function lowerBound(records: readonly Keyed[], key: string): number {
  let [low, high] = [0, records.length]
  if (high === 0 || records[high - 1]!.key < key) return high
  while (low < high) {
    const middle = (low + high) >> 1
    if (records[middle]!.key < key) low = middle + 1
    else high = middle
  }
  return low
}
