import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { computeSplits } from '../job/splits.ts'
import { MemorySource } from './bytes-source.ts'
import { gunzipSource } from './gzip-input.ts'

let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'putnext-packed-'))
})
afterEach(() => rmSync(folder, { recursive: true }))

const TEXT = 'one line\n'.repeat(100_000)

it('a packed file is read as what is in it, all of its parts, and leaves nothing', async () => {
  const path = join(folder, 'text.gz')
  const bytes = Buffer.concat([gzipSync(TEXT), gzipSync('the last line')])
  writeFileSync(path, bytes)
  const source = await gunzipSource(new MemorySource(bytes), path, join(folder, 'room'))
  const into = Buffer.alloc(2 * TEXT.length)
  expect(into.toString('latin1', 0, source.read(into, 0))).toBe(`${TEXT}the last line`)
  expect([source.size, readdirSync(folder)]).toEqual([TEXT.length + 13, ['text.gz']])
  source.close()
})

it('one that is cut off, or was never packed, is named', async () => {
  const path = join(folder, 'text.gz')
  for (const bytes of [gzipSync(TEXT).subarray(0, 100), Buffer.from(TEXT)]) {
    writeFileSync(path, bytes)
    await expect(gunzipSource(new MemorySource(bytes), path, join(folder, 'room'))).rejects.toThrow(
      `${path} cannot be unpacked: `,
    )
  }
  expect(readdirSync(folder)).toEqual(['text.gz'])
})

it('it is one task, whatever the others are', () => {
  const splits = computeSplits(
    [
      { path: 'a.gz', size: 90 },
      { path: 'b', size: 10 },
      { path: 'c.gz', size: 0 },
    ],
    10,
  )
  expect(splits).toEqual([
    { file: 0, start: 0, end: 90 },
    { file: 1, start: 0, end: 10 },
    { file: 2, start: 0, end: 0 },
  ])
})
