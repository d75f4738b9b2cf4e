/** Finds holes in sparse files. NFS cannot report where they are, so blocks of zeros count as holes too. */
import type { FileHandle } from 'node:fs/promises'
import { fileCalls, hasCode } from '../../../../stack/host/file/calls.ts'

const STEP_MAX = 64 * 1024
const ZEROS = Buffer.alloc(STEP_MAX)

/** A range of bytes that has to be written. */
export interface DataExtent {
  readonly begin: number
  readonly end: number
}

/** @param step - the smallest hole, up to 64 KiB @returns the parts between holes, in order */
export function* dataExtents(bytes: Uint8Array, step: number): Generator<DataExtent> {
  let begin = 0
  for (let at = 0; at < bytes.length; at += step) {
    const end = Math.min(at + step, bytes.length)
    if (ZEROS.compare(bytes, at, end, 0, end - at) !== 0) continue
    if (begin < at) yield { begin, end: at }
    begin = end
  }
  if (begin < bytes.length) yield { begin, end: bytes.length }
}

/**
 * @returns the end of the hole at `offset` in a local file; `offset` itself if there is no hole, or the kernel cannot
 * tell
 */
export async function dataAfter(file: FileHandle, offset: number): Promise<number> {
  try {
    return await fileCalls.seekData(file.fd, offset).runAsync()
  } catch (error) {
    return hasCode(error, 'ENXIO') ? Math.max(offset, (await file.stat()).size) : offset
  }
}
