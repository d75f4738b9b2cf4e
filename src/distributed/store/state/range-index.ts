/**
 * Finds the ranges that overlap another, without visiting the others. It is an interval tree: a treap in the order of the
 * ranges' first keys, in which each node knows the last end below it.
 */
import { Prng } from '../../../stack/base/prng.ts'

/** The key after a range; null if the range has no end. */
type End = string | null

interface RangeNode {
  readonly id: number
  readonly key: string
  readonly end: End
  /** Random, and no lower than those below it. That keeps the tree shallow. */
  readonly priority: number
  /** The last end of this node and those below it. */
  maxEnd: End
  left: Tree
  right: Tree
}
type Tree = RangeNode | null

export class RangeIndex {
  private root: Tree = null
  private readonly random = new Prng(1)

  /** @param id - must be unique */
  add(id: number, key: string, end: End): void {
    const node = { id, key, end, priority: this.random.int32(), maxEnd: end, left: null, right: null }
    const [before, after] = split(this.root, key, id)
    this.root = join(join(before, node), after)
  }

  remove(id: number, key: string): void {
    const [before, rest] = split(this.root, key, id)
    this.root = join(before, split(rest, key, id + 1)[1])
  }

  /** @returns the ids of the ranges that begin before `end`, and end after `key` */
  overlapping(key: string, end: End): number[] {
    const ids: number[] = []
    collect(this.root, key, end, ids)
    return ids
  }
}

const isBefore = (key: string, end: End): boolean => end === null || key < end

function collect(tree: Tree, key: string, end: End, ids: number[]): void {
  for (let node = tree; node !== null && isBefore(key, node.maxEnd); node = node.right) {
    collect(node.left, key, end, ids)
    if (!isBefore(node.key, end)) return
    if (isBefore(key, node.end)) ids.push(node.id)
  }
}

const maxEndWith = (end: End, tree: Tree): End =>
  tree !== null && end !== null && isBefore(end, tree.maxEnd) ? tree.maxEnd : end

function withChildren(node: RangeNode, left: Tree, right: Tree): RangeNode {
  node.left = left
  node.right = right
  node.maxEnd = maxEndWith(maxEndWith(node.end, left), right)
  return node
}

/** @returns the nodes before this key and id, and the others */
function split(tree: Tree, key: string, id: number): [Tree, Tree] {
  if (tree === null) return [null, null]
  if (tree.key === key ? tree.id < id : tree.key < key) {
    const [before, after] = split(tree.right, key, id)
    return [withChildren(tree, tree.left, before), after]
  }
  const [before, after] = split(tree.left, key, id)
  return [before, withChildren(tree, after, tree.right)]
}

function join(before: Tree, after: Tree): Tree {
  if (before === null || after === null) return before ?? after
  return before.priority > after.priority
    ? withChildren(before, before.left, join(before.right, after))
    : withChildren(after, join(before, after.left), after.right)
}
