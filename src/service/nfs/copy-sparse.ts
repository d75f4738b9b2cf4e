/** A copy of a file that has holes: blocks of zeros take no room in it. */
import { type FileHandle, open } from 'node:fs/promises'
import { betweenHoles, dataAfter } from './holes.ts'

const PIECE = 1024 * 1024
/** File systems keep holes in steps of so much, mostly. */
const BLOCK = 4_096

/** @param check - called before each piece; throws to end it */
export async function copySparse(from: Buffer, to: Buffer, check: () => void): Promise<void> {
  const source = await open(from, 'r')
  try {
    const target = await open(to, 'w', 0o600)
    try {
      await copy(source, target, check)
    } finally {
      await target.close()
    }
  } finally {
    await source.close()
  }
}

async function copy(from: FileHandle, to: FileHandle, check: () => void): Promise<void> {
  const piece = Buffer.allocUnsafe(PIECE)
  let size = 0
  for (;;) {
    check()
    size = await dataAfter(from, size)
    const { bytesRead } = await from.read(piece, 0, PIECE, size)
    if (bytesRead === 0) break
    for (const { begin, end } of betweenHoles(piece.subarray(0, bytesRead), BLOCK))
      for (let at = begin; at < end; ) at += (await to.write(piece, at, end - at, size + at)).bytesWritten
    size += bytesRead
  }
  await to.truncate(size)
}
