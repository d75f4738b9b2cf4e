import { createHash } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { JobFiles } from './files.ts'

describe('service/jobs/files', () => {
  let directory: string
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'putnext-files-'))
  })
  afterEach(() => rmSync(directory, { recursive: true }))

  const content = Buffer.from('what is in the file')
  const hash = createHash('sha256').update(content).digest()
  const size = content.length
  const nothing = new Uint8Array(0)
  const piece = (from: number, to: number) => ({
    hash,
    size,
    offset: from,
    bytes: content.subarray(from, to),
  })

  it('goes on where somebody else stopped, and takes no piece twice', async () => {
    const files = await JobFiles.open(directory, 1_000)
    const [first, again] = await Promise.all([files.put(piece(0, 5)), files.put(piece(0, 5))])
    expect([first, again, await files.find(hash)]).toEqual([5, 5, null])
    expect(await files.put({ hash, size, offset: 0, bytes: nothing })).toBe(5)
    expect(await files.put(piece(5, size))).toBe(size)
    expect(Buffer.from(await files.read(hash, 8))).toEqual(content.subarray(8))
  })

  it('an empty file; one that is not what its hash says; one that does not fit', async () => {
    const files = await JobFiles.open(directory, 30)
    const empty = createHash('sha256').digest()
    expect(await files.put({ hash: empty, size: 0, offset: 0, bytes: nothing })).toBe(0)
    expect(await files.find(empty)).not.toBeNull()
    await expect(files.put({ ...piece(0, size), hash: empty.toReversed() })).rejects.toMatchObject({
      code: 'ERR_DAMAGED',
    })
    expect(await files.put(piece(0, size))).toBe(size)
    const other = createHash('sha256').update('x').digest()
    await expect(files.put({ hash: other, size: 12, offset: 0, bytes: nothing })).rejects.toMatchObject({
      code: 'ERR_DISK_FULL',
    })
  })

  it('what no job needs goes after a while', async () => {
    const files = await JobFiles.open(directory, 1_000)
    await files.put(piece(0, size))
    const later = Date.now() + 3_600_000
    await files.clean(new Set([hash.toString('hex')]), later)
    expect(await files.find(hash)).not.toBeNull()
    await files.clean(new Set(), later)
    expect(await files.find(hash)).toBeNull()
  })
})
