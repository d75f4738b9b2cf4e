/** Copies a file that has holes: blocks of zeros take no room in the copy. */
import { open } from 'node:fs/promises'
import { betweenHoles, dataAfter } from './holes.ts'

const CHUNK = 1024 * 1024
/** Smallest hole of most file systems, in bytes. */
const BLOCK = 4_096

/** @param check - called before each piece; throws to abort the copy */
export async function copySparse(source: Buffer, target: Buffer, check: () => void): Promise<void> {
  await using from = await open(source, 'r')
  await using to = await open(target, 'w', 0o600)
  const chunk = Buffer.allocUnsafe(CHUNK)
  let size = 0
  for (;;) {
    check()
    size = await dataAfter(from, size)
    const { bytesRead } = await from.read(chunk, 0, CHUNK, size)
    if (bytesRead === 0) break
    for (const { begin, end } of betweenHoles(chunk.subarray(0, bytesRead), BLOCK))
      for (let at = begin; at < end;) at += (await to.write(chunk, at, end - at, size + at)).bytesWritten
    size += bytesRead
  }
  await to.truncate(size)
}
