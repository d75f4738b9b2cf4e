/**
 * Writes a bbolt file, the format of etcd's snapshots. It consists of 4 KiB pages; the first two are meta pages that
 * locate the rest. Each bucket is a tree, and so is the list of buckets. Numbers are little-endian.
 */
import { Budget, type Steps } from '../../../../stack/base/steps.ts'

export interface BoltEntry {
  readonly key: Uint8Array
  readonly value: Uint8Array
}

/** A bucket's entries in key order. Each is built on demand, twice: once for the layout and once for its page. */
export interface BoltBucket {
  readonly length: number
  at(index: number): BoltEntry | undefined
}

/** A file whose layout is known. */
export interface BoltFile {
  readonly size: number
  /** Functions that each produce one page, or a run of pages that belong together. */
  readonly pages: readonly (() => Buffer)[]
}

const PAGE_BYTES = 4_096
export const PAGE_HEAD_BYTES = 16
export const BRANCH = 0x01
export const LEAF = 0x02
const META = 0x04
const FREELIST = 0x10
/** Bytes of an element, not counting its key and value. */
export const ELEMENT_BYTES = 16
const IS_BUCKET = 1
export const MAGIC = 0xed0cdaed
export const VERSION = 2
/** Number of leading pages: the two meta pages and the empty freelist. */
const FIRST_PAGES = 3

export function* boltFile(buckets: ReadonlyMap<string, BoltBucket>): Steps<BoltFile> {
  const layout = new Layout()
  const roots: BoltEntry[] = []
  for (const name of [...buckets.keys()].sort())
    roots.push({ key: Buffer.from(name), value: bucketValue(yield* layout.tree(buckets.get(name)!, 0)) })
  const root = yield* layout.tree(roots, IS_BUCKET)
  const metas = [0, 1].map(number => () => metaPage(number, root, layout.next))
  const first = [...metas, () => pageOf(2, FREELIST, 0, PAGE_BYTES)]
  return { size: layout.size, pages: first.concat(layout.pages) }
}

/** A child page and its first key. */
interface Child {
  readonly key: Uint8Array
  readonly page: number
}

interface Level<T> {
  readonly type: number
  readonly sizeOf: (element: T) => number
  /** @param at - offset of the element @param end - offset at which its key is written */
  readonly write: (page: Buffer, element: T, at: number, end: number) => void
}

const leaves = (flags: number): Level<BoltEntry> => ({
  type: LEAF,
  sizeOf: ({ key, value }) => key.length + value.length,
  write: (page, { key, value }, at, end) => {
    page.writeUInt32LE(flags, at)
    page.writeUInt32LE(end - at, at + 4)
    page.writeUInt32LE(key.length, at + 8)
    page.writeUInt32LE(value.length, at + 12)
    page.set(key, end)
    page.set(value, end + key.length)
  },
})

const BRANCHES: Level<Child> = {
  type: BRANCH,
  sizeOf: ({ key }) => key.length,
  write: (page, child, at, end) => {
    page.writeUInt32LE(end - at, at)
    page.writeUInt32LE(child.key.length, at + 4)
    page.writeBigUInt64LE(BigInt(child.page), at + 8)
    page.set(child.key, end)
  },
}

class Layout {
  readonly pages: (() => Buffer)[] = []
  private readonly budget = new Budget()
  next = FIRST_PAGES

  /** Bytes of all pages so far. */
  get size(): number {
    return this.next * PAGE_BYTES
  }

  /** @returns the tree's root page */
  *tree(entries: BoltBucket, flags: number): Steps<number> {
    let children = yield* this.level(entries, leaves(flags))
    while (children.length > 1) children = yield* this.level(children, BRANCHES)
    return children[0]!.page
  }

  /** Divides elements among pages. */
  private *level<T extends { readonly key: Uint8Array }>(
    elements: { readonly length: number; at(index: number): T | undefined },
    { type, sizeOf, write }: Level<T>,
  ): Steps<Child[]> {
    const children: Child[] = []
    let [first, bytes] = [0, PAGE_HEAD_BYTES]
    let key: Uint8Array = new Uint8Array(0)
    const endPage = (end: number): void => {
      const [number, start, size] = [this.next, first, bytes]
      children.push({ key, page: number })
      this.pages.push(() => {
        const page = pageOf(number, type, end - start, size)
        for (let i = 0, index = PAGE_HEAD_BYTES + (end - start) * ELEMENT_BYTES; start + i < end; i++) {
          const element = elements.at(start + i)!
          write(page, element, PAGE_HEAD_BYTES + i * ELEMENT_BYTES, index)
          index += sizeOf(element)
        }
        return page
      })
      this.next += Math.ceil(size / PAGE_BYTES)
      ;[first, bytes] = [end, PAGE_HEAD_BYTES]
    }
    // An element larger than a page gets several pages to itself. A branch needs at least two elements, or levels would
    // be added forever.
    const least = type === BRANCH ? 2 : 1
    for (let i = 0; i < elements.length; i++) {
      const element = elements.at(i)!
      const more = ELEMENT_BYTES + sizeOf(element)
      if (bytes + more > PAGE_BYTES && i - first >= least) endPage(i)
      if (i === first) key = element.key
      bytes += more
      if (this.budget.spend(more)) yield
    }
    endPage(elements.length)
    return children
  }
}

function pageOf(number: number, type: number, count: number, bytes: number): Buffer {
  const size = Math.ceil(bytes / PAGE_BYTES)
  const page = Buffer.alloc(size * PAGE_BYTES)
  page.writeBigUInt64LE(BigInt(number), 0)
  page.writeUInt16LE(type, 8)
  page.writeUInt16LE(count, 10)
  page.writeUInt32LE(size - 1, 12)
  return page
}

function bucketValue(root: number): Buffer {
  const value = Buffer.alloc(16)
  value.writeBigUInt64LE(BigInt(root), 0)
  return value
}

function metaPage(number: number, root: number, pageCount: number): Buffer {
  const page = pageOf(number, META, 0, PAGE_BYTES)
  const meta = page.subarray(PAGE_HEAD_BYTES)
  meta.writeUInt32LE(MAGIC, 0)
  meta.writeUInt32LE(VERSION, 4)
  meta.writeUInt32LE(PAGE_BYTES, 8)
  bucketValue(root).copy(meta, 16)
  meta.writeBigUInt64LE(2n, 32)
  meta.writeBigUInt64LE(BigInt(pageCount), 40)
  meta.writeBigUInt64LE(BigInt(number), 48)
  meta.writeBigUInt64LE(fnv1a(meta.subarray(0, 56)), 56)
  return page
}

export function fnv1a(bytes: Uint8Array): bigint {
  let hash = 0xcbf2_9ce4_8422_2325n
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100_0000_01b3n)
  return hash
}
