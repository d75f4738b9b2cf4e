import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { seededBytes } from '../../../../../test/support/seed.ts'
import { JobFiles } from './files.ts'
import { CHUNK_BYTES, type FileChunk, type JobsV1Client, type LocalFile } from './jobs-types.ts'
import { CHUNKS_IN_FLIGHT } from './limits.ts'
import { refusalFor } from './refusals.ts'
import { type Sending, sendFile } from './send-file.ts'

const SIZE = 20 * CHUNK_BYTES + 17

describe('service/jobs/send-file', () => {
  let directory: string
  let path: string
  let files: JobFiles
  /** Bytes of files in calls. */
  let sent = 0
  const answer = (next: Promise<number>) =>
    next.then(now => ({ isDone: true as const, next: BigInt(now) }), refusalFor)
  const api = {
    put: async (chunk: FileChunk) => {
      sent += chunk.bytes.length
      return answer(files.put(chunk))
    },
    find: (file: LocalFile) => answer(files.copyLocal(file)),
  } as unknown as JobsV1Client

  beforeEach(async () => {
    directory = mkdtempSync(join(tmpdir(), 'putnext-send-'))
    path = join(directory, 'large.bin')
    writeFileSync(path, seededBytes(SIZE))
    files = await JobFiles.open(join(directory, 'node'), 10 * SIZE)
    sent = 0
  })
  afterEach(() => rmSync(directory, { recursive: true }))

  const check = async (hash: Uint8Array): Promise<void> => {
    const there = readFileSync((await files.find(hash))!)
    expect(there.equals(readFileSync(path))).toBe(true)
  }

  it('a node on the same machine reads the file itself', async () => {
    const told: Sending[] = []
    const { hash, size } = await sendFile(path, api, true, sending => told.push(sending))
    expect([size, sent, told.at(-1)]).toEqual([SIZE, 0, { path, step: 'sent', bytes: SIZE, size: SIZE }])
    await check(hash)
  })

  it.each(['is elsewhere', 'sees other files'])(
    'a node that %s gets pieces, several at a time',
    async how => {
      const isHere = how !== 'is elsewhere'
      const far = {
        find: (file: LocalFile) => api.find({ ...file, path: join(directory, 'none') }),
        put: async (chunk: FileChunk) => {
          const told = api.put(chunk)
          // The first answer comes when there are so many.
          while (chunk.bytes.length > 0 && sent < CHUNKS_IN_FLIGHT * CHUNK_BYTES) await setImmediate()
          return told
        },
      } as JobsV1Client
      const { hash } = await sendFile(path, far, isHere, () => {})
      expect(sent).toBe(SIZE)
      await check(hash)
    },
  )

  it('two send the same file, and the node has begun anew in between', async () => {
    const half = readFileSync(path).subarray(0, CHUNK_BYTES)
    const { hash } = await sendFile(path, api, true, () => {})
    await files.clean(new Set(), Number.POSITIVE_INFINITY)
    expect(await files.find(hash)).toBeNull()
    await files.put({ hash, size: SIZE, offset: 0, bytes: half })
    files = await JobFiles.open(join(directory, 'node'), 10 * SIZE)
    const both = await Promise.all([1, 2].map(() => sendFile(path, api, false, () => {})))
    expect(both.map(({ size }) => size)).toEqual([SIZE, SIZE])
    await check(hash)
  })
})
