/** An input is read as it was submitted, or the reader fails and names it. */
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, expect, it, vi } from 'vitest'
import type { PinnedInput } from '../job/pinned-spec.ts'
import { blockBytesFor, SubmittedFile, versionOf } from './file-version.ts'

const MIB = 1_048_576
const folder = fs.mkdtempSync(join(tmpdir(), 'putnext-version-'))
const path = join(folder, 'access.log')
afterAll(() => fs.rmSync(folder, { recursive: true }))
afterEach(() => void vi.restoreAllMocks())

const TEXT = Buffer.alloc(3 * MIB + 5, 'GET /index.html 200\n')
const OTHER = Buffer.alloc(TEXT.length, 'PUT /index.html 500\n')

/** @param isOld - whether the file was last written long before the job, so that its times count */
function submit(isOld: boolean, blockBytes?: number): PinnedInput {
  fs.writeFileSync(path, TEXT)
  fs.utimesSync(path, 1_000, 1_000)
  if (isOld) {
    vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 60_000)
    // Let the file system's clock tick, as it would have in that minute.
    const probe = join(folder, 'probe')
    do fs.writeFileSync(probe, 'x')
    while (fs.statSync(probe).ctimeMs <= fs.statSync(path).ctimeMs)
  }
  return { path, size: TEXT.length, input: 0, recorded: versionOf(path, TEXT.length, blockBytes) }
}

function read(file: PinnedInput, meanwhile = (): void => {}): Buffer {
  const source = new SubmittedFile(file)
  try {
    meanwhile()
    const bytes = Buffer.alloc(2 * TEXT.length)
    let size = 0
    for (let count = -1; count !== 0; size += count) count = source.read(bytes.subarray(size), size)
    source.check()
    return bytes.subarray(0, size)
  } finally {
    source.close()
  }
}

function edit(): void {
  const descriptor = fs.openSync(path, 'r+')
  fs.writeSync(descriptor, '#', 1.5 * MIB)
  fs.closeSync(descriptor)
}
const append = (): void => fs.appendFileSync(path, 'the rest\nand more\n')
function replace(bytes: Buffer): void {
  fs.writeFileSync(`${path}.new`, bytes)
  fs.renameSync(`${path}.new`, path)
}

it.each<[string, () => unknown]>([
  ['rotated by renaming', () => replace(Buffer.alloc(0))],
  ['truncated', () => fs.truncateSync(path, MIB)],
  ['truncated, and grown beyond its old size', () => fs.writeFileSync(path, Buffer.concat([OTHER, OTHER]))],
  ['replaced by a file of equal size', () => replace(OTHER)],
  ['changed in one byte', edit],
  ['changed in one byte, with its old time', () => [edit(), fs.utimesSync(path, 1_000, 1_000)]],
  ['changed in one byte, and appended to', () => [edit(), append()]],
  ['deleted', () => fs.rmSync(path)],
])('a file that is %s is named', (_, change) => {
  for (const isOld of [false, true]) {
    const file = submit(isOld)
    change()
    expect(() => read(file)).toThrow(path)
  }
})

it.each<[string, () => unknown]>([
  ['left alone', () => {}],
  ['appended to', append],
  ['touched', () => fs.utimesSync(path, 2_000, 2_000)],
  ['seen with another inode, as on another machine', () => replace(TEXT)],
])('a file that is %s is read as it was', (_, change) => {
  for (const isOld of [false, true]) {
    const file = submit(isOld)
    change()
    expect(read(file).equals(TEXT)).toBe(true)
  }
})

it('a change while the file is open counts, but a rotation does not', () => {
  expect(() => read(submit(true), edit)).toThrow(`${path} has changed since the job was submitted`)
  expect(read(submit(true), () => replace(OTHER)).equals(TEXT)).toBe(true)
})

it('a huge input is sampled: it may grow, but an edit between the samples is found by its time', () => {
  expect([blockBytesFor(1_024 * MIB), blockBytesFor(2_048 * MIB)]).toEqual([MIB, 2 * MIB])
  expect(read(submit(true, 2 * MIB), append).equals(TEXT)).toBe(true)
  expect(() => read(submit(true, 2 * MIB), edit)).toThrow(path)
  const regrow = (): void => fs.writeFileSync(path, Buffer.concat([OTHER, OTHER]))
  expect(() => read(submit(true, 2 * MIB), regrow)).toThrow(path)
})

it('a job of 0.5.0 has no checksums, but its input must not become shorter', () => {
  const file = { ...submit(false), recorded: null }
  expect(read(file, append).equals(TEXT)).toBe(true)
  expect(() => read(file, () => fs.truncateSync(path, 9))).toThrow(`${path} has become shorter`)
})
