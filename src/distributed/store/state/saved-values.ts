/**
 * Writes the values of a snapshot straight from the history's pages, as `savedPartXdr` would encode them. They are
 * nearly all of a snapshot, and an object for each would cost more than the change that made it.
 */
import { PartKind } from '../protocol/store-types.ts'
import type { History } from './history.ts'
import type { VersionPosition } from './versions.ts'

/** Approximate size of a snapshot part, which has at least one item. Encoding a part blocks the program. */
export const PART_BYTES = 256 * 1024
/** A part begins with its kind and the number of its values. */
const HEAD_BYTES = 8
/** Most bytes that a value needs beside its key and data: two lengths, two paddings and four hypers. */
const FRAME_BYTES = 48
const WORD = 2 ** 32

class ValuesPart {
  private bytes = new Uint8Array(0)
  private view = new DataView(this.bytes.buffer)
  size = HEAD_BYTES
  private count = 0

  add(history: History, position: VersionPosition): void {
    const { versions } = history
    const key = history.keyOf(position)
    const value = versions.value(position)
    this.makeRoom(this.size + FRAME_BYTES + key.length + value.length)
    const { bytes } = this
    const keyAt = this.opaque(key.length)
    for (let i = 0; i < key.length; i++) bytes[keyAt + i] = key.charCodeAt(i)
    bytes.set(value, this.opaque(value.length))
    this.hyper(versions.created(position))
    this.hyper(versions.modified(position))
    this.hyper(versions.changes(position))
    this.view.setBigInt64(this.size, versions.lease(position))
    this.size += 8
    this.count++
  }

  private makeRoom(size: number): void {
    if (size <= this.bytes.length) return
    const larger = new Uint8Array(2 * size)
    larger.set(this.bytes)
    this.bytes = larger
    this.view = new DataView(larger.buffer)
  }

  /** Writes a length and its padding. @returns where the bytes belong */
  private opaque(length: number): number {
    const at = this.size
    this.size += 4 + ((length + 3) & -4)
    this.view.setInt32(this.size - 4, 0)
    this.view.setInt32(at, length)
    return at + 4
  }

  private hyper(value: number): void {
    this.view.setUint32(this.size, value / WORD)
    this.view.setUint32(this.size + 4, value >>> 0)
    this.size += 8
  }

  /** Ends the part, and begins the next one in the same memory. */
  take(): Uint8Array {
    const part = this.bytes.subarray(0, this.size)
    this.view.setInt32(0, PartKind.VALUES)
    this.view.setInt32(4, this.count)
    this.size = HEAD_BYTES
    this.count = 0
    return part
  }
}

/** Yields encoded parts with the values of {@link History.places}. Each is overwritten by the next. */
export function* valueParts(history: History, revision: bigint, compacted: bigint): Generator<Uint8Array> {
  const part = new ValuesPart()
  for (const position of history.positions(revision, compacted)) {
    part.add(history, position)
    if (part.size >= PART_BYTES) yield part.take()
  }
  if (part.size > HEAD_BYTES) yield part.take()
}
