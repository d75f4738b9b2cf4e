/** Uploads a local file to a node that accepts jobs. */
import { stat } from 'node:fs/promises'
import { basename, resolve } from 'node:path'
import { StackError } from '../../../../stack/base/errors.ts'
import { checkSize, digestOf, readChunk } from './files.ts'
import { CHUNK_BYTES, type File, type JobsV1Client, type LocalFile } from './jobs-types.ts'
import { CHUNKS_IN_FLIGHT } from './limits.ts'
import { accepted } from './refusals.ts'

/** Progress of a file upload. The whole file is read first, and is not sent if the node already has it. */
export interface Sending {
  readonly path: string
  readonly step: 'read' | 'sent'
  readonly bytes: number
  readonly size: number
}

/**
 * Data that the node already has is not sent again.
 * @param isHere - the node is on this machine, and can usually read the file itself
 * @throws StackError `ERR_NOT_FOUND`, `ERR_ACCESS`, `ERR_BAD_ARGUMENT`, `ERR_MSG_TOO_LONG`, `ERR_DISK_FULL`,
 * `ERR_CONFLICT` if the file changes
 */
export async function sendFile(
  path: string,
  api: JobsV1Client,
  isHere: boolean,
  onProgress: (sending: Sending) => void,
): Promise<File> {
  const found = await stat(path).catch((error: NodeJS.ErrnoException) => {
    const code = error.code === 'ENOENT' ? 'ERR_NOT_FOUND' : 'ERR_ACCESS'
    throw new StackError(code, `${path}: ${error.code}`, {
      hint: 'files are looked for on this machine, not on the node',
    })
  })
  if (!found.isFile())
    throw new StackError('ERR_BAD_ARGUMENT', `${path} is not a file`, {
      hint: 'pack a directory with tar, and send that',
    })
  const { size, mode } = found
  checkSize(size)
  const digest = await digestOf(path, bytes => onProgress({ path, step: 'read', bytes, size }))
  const hash = digest.digest()
  const noBytes = new Uint8Array(0)
  let next = Number(accepted(await api.put({ hash, size, offset: 0, bytes: noBytes })).next)
  const reportSent = (bytes: number): void => onProgress({ path, step: 'sent', bytes, size })
  if (next === size) reportSent(size)
  if (isHere && size - next > CHUNK_BYTES)
    next = await copyLocally(api, { hash, size, path: resolve(path) }, reportSent)
  while (next < size) {
    const before = next
    next = await sendChunks(api, { path, hash, size }, next, reportSent)
    if (next <= before) throw new StackError('ERR_CONFLICT', `${path} does not arrive`)
  }
  return { name: basename(path), hash, size, isProgram: (mode & 0o111) !== 0 }
}

/** @returns the bytes that the node has; fewer than all if it sees a different file system, or may not read the file */
async function copyLocally(
  api: JobsV1Client,
  file: LocalFile,
  onProgress: (bytes: number) => void,
): Promise<number> {
  for (let next = 0; ;) {
    const answer = await api.find(file)
    const now = answer.isDone ? Number(answer.next) : 0
    onProgress(now)
    if (now <= next || now === file.size) return now
    next = now
  }
}

/** @returns the number of bytes that the node has; returns early if that count does not match the chunks sent */
async function sendChunks(
  api: JobsV1Client,
  { path, hash, size }: LocalFile,
  from: number,
  onProgress: (bytes: number) => void,
): Promise<number> {
  const inFlight: { readonly end: number; readonly stored: ReturnType<JobsV1Client['put']> }[] = []
  let offset = from
  try {
    for (;;) {
      if (offset < size && inFlight.length < CHUNKS_IN_FLIGHT) {
        // Ignore bytes beyond `size`: the hash detects a file that has grown.
        const bytes = (await readChunk(path, offset)).subarray(0, size - offset)
        if (bytes.length === 0)
          throw new StackError('ERR_CONFLICT', `${path} became shorter while it was sent`)
        const stored = api.put({ hash, size, offset, bytes })
        // Only the first failure is reported.
        stored.catch(() => {})
        offset += bytes.length
        inFlight.push({ end: offset, stored })
        continue
      }
      const { end, stored: storing } = inFlight.shift()!
      const next = Number(accepted(await storing).next)
      onProgress(next)
      // Another client is sending the same file, or the node has started over.
      if (next !== end || next === size) return next
    }
  } finally {
    await Promise.allSettled(inFlight.map(({ stored }) => stored))
  }
}
