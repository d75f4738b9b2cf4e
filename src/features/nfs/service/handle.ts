/**
 * File handles, of at most 64 bytes. A handle names a file of an export, and says how to reach it: by the kernel's own
 * handle, or else by hints for a search. A keyed hash shows that this server made it, so clients cannot make one up.
 *
 *     byte   format                 2. Format 1 is still read: it has hints, and another kind of key
 *     byte   length of the locator
 *     byte   type of the kernel's handle; 0 for hints
 *     byte   1 if the file is in a snapshot
 *     int32  export
 *     byte   key[12]                see `file/key`
 *     byte   locator[], padded to a word
 *     int64  hash
 */
import { createHash } from 'node:crypto'
import { SipHash } from '../../../stack/base/siphash.ts'
import type { KernelHandle } from '../../../stack/host/file/calls.ts'
import { KEY_BYTES } from './file/key.ts'

const FORMAT = 2
const LEGACY_FORMAT = 1
const KEY_AT = 8
const HEAD_BYTES = KEY_AT + KEY_BYTES
const HASH_BYTES = 8
const LOCATOR_BYTES_MAX = 64 - HEAD_BYTES - HASH_BYTES
/** Maximum path segments for which a handle has hints. */
export const HINTS_MAX = 32

export interface HandleParts {
  readonly key: string
  /** Whether the handle has format 1. */
  readonly isFormer: boolean
  readonly isFrozen: boolean
  readonly kernel: KernelHandle | null
  /** {@link nameHint} of each name from the export's root to the file; null for a kernel handle. */
  readonly hints: readonly number[] | null
}

export const fitsInHandle = ({ type, bytes }: KernelHandle): boolean =>
  type > 0 && type < 256 && bytes.length <= LOCATOR_BYTES_MAX

/** Returns a one-byte hash of a name. */
export function nameHint(name: string): number {
  let hash = 0x811c9dc5
  for (let i = 0; i < name.length; i++) hash = Math.imul(hash ^ name.charCodeAt(i), 0x01000193)
  return (hash ^ (hash >>> 8) ^ (hash >>> 16) ^ (hash >>> 24)) & 0xff
}

/** The number by which handles name an export. */
export function exportIdOf(name: string): number {
  let hash = 0x811c9dc5
  for (const byte of Buffer.from(name)) hash = Math.imul(hash ^ byte, 0x01000193)
  return hash | 0
}

/** Returns the export ID that a handle claims; null if the handle is not in one of our formats. */
export function parseExportId(handle: Uint8Array): number | null {
  if (handle[0] !== FORMAT && handle[0] !== LEGACY_FORMAT) return null
  return handle.length === sizeOf(handle[1] ?? 0) ? bufferOf(handle).readInt32BE(4) : null
}

/** Makes and checks the handles of one export. */
export class HandleMaker {
  private readonly exportId: number
  private readonly hash: SipHash
  private readonly legacyHash: SipHash

  /**
   * @param secret - 16 bytes
   * @param rootKey - key of the export's directory. A copy of the directory has the same secret, but must not accept
   * the same handles.
   */
  constructor(exportId: number, secret: Uint8Array, rootKey: string) {
    this.exportId = exportId
    this.hash = new SipHash(wordsOf(createHash('sha256').update(secret).update(rootKey).digest(), 16))
    this.legacyHash = new SipHash(wordsOf(bufferOf(secret), 16))
  }

  make({ key, isFrozen, kernel, hints }: Omit<HandleParts, 'isFormer'>): Uint8Array {
    const locator =
      kernel === null ? Buffer.from(hints?.slice(0, HINTS_MAX) ?? []) : Buffer.from(kernel.bytes, 'latin1')
    const handle = new Uint8Array(sizeOf(locator.length))
    const bytes = bufferOf(handle)
    bytes.set([FORMAT, locator.length, kernel?.type ?? 0, Number(isFrozen)])
    bytes.writeInt32BE(this.exportId, 4)
    bytes.write(key, KEY_AT, 'latin1')
    bytes.set(locator, HEAD_BYTES)
    const words = wordsOf(bytes, bytes.length - HASH_BYTES)
    bytes.writeInt32BE(this.hash.hash(words, words.length), bytes.length - 8)
    bytes.writeInt32BE(this.hash.high, bytes.length - 4)
    return handle
  }

  /** @returns null if the handle was not issued by a server of this directory */
  read(handle: Uint8Array): HandleParts | null {
    if (parseExportId(handle) !== this.exportId) return null
    const bytes = bufferOf(handle)
    const [format, length = 0, type = 0, frozen] = handle
    const isFormer = format === LEGACY_FORMAT
    const hash = isFormer ? this.legacyHash : this.hash
    const end = bytes.length - HASH_BYTES
    const low = hash.hash(wordsOf(bytes, end), end / 4)
    if (((low ^ bytes.readInt32BE(end)) | (hash.high ^ bytes.readInt32BE(end + 4))) !== 0) return null
    const locator = bytes.subarray(HEAD_BYTES, HEAD_BYTES + length)
    return {
      key: bytes.toString('latin1', KEY_AT, HEAD_BYTES),
      isFormer,
      isFrozen: frozen === 1,
      kernel: type === 0 ? null : { type, bytes: locator.toString('latin1') },
      hints: type === 0 ? [...locator] : null,
    }
  }
}

const sizeOf = (locatorBytes: number): number => HEAD_BYTES + ((locatorBytes + 3) & ~3) + HASH_BYTES
const bufferOf = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)

function wordsOf(bytes: Buffer, length: number): Int32Array {
  const words = new Int32Array(length / 4)
  for (let i = 0; i < words.length; i++) words[i] = bytes.readInt32BE(4 * i)
  return words
}
