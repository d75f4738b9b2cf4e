import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { Served } from '../../../../test/support/nfs/served.ts'
import { copyAllFiles } from './copy-several.ts'
import type { CopyOptions, CopyProgress, Files } from './index.ts'

const NAMES = Array.from({ length: 40 }, (_, i) => `f${i}`)

let served: Served
let files: Files

beforeEach(async () => {
  served = await Served.start()
  files = await served.connect()
  for (const name of ['from', 'other', 'to']) mkdirSync(served.path(name))
  for (const name of NAMES) writeFileSync(served.path(`from/${name}`), 'first')
})
afterEach(() => served.end())

const copy = (paths: readonly string[], options: CopyOptions = {}) =>
  copyAllFiles(
    paths.map(path => served.path(path)),
    { files, path: 'to' },
    options,
  )
const ALL = NAMES.map(name => `from/${name}`)

it('has eight files on their way, and reports the progress of all', async () => {
  const { volume } = await files.find('to')
  const create = volume.create.bind(volume)
  const eighth = Promise.withResolvers<void>()
  let [begun, max] = [0, 0]
  let last: CopyProgress | null = null
  volume.create = async (...args) => {
    max = Math.max(max, ++begun - (last?.files ?? 0))
    if (begun === 8) eighth.resolve()
    await eighth.promise
    return create(...args)
  }
  expect(await copy(ALL, { onProgress: now => (last = now) })).toMatchObject({ files: 40, bytes: 200 })
  expect(max).toBe(8)
  expect(last).toMatchObject({ files: 40, bytes: 200 })
  expect(readdirSync(served.path('to')).sort()).toEqual(NAMES.toSorted())
})

it('keeps the first of two files of one name, and lists failures in the order of the sources', async () => {
  writeFileSync(served.path('other/f1'), 'second')
  mkdirSync(served.path('to/f0'))
  const done = await copy(['from/f0', 'missing', 'from/f1', 'other/f1', 'other'], { recursive: true })
  expect(done).toMatchObject({ files: 2, directories: 1 })
  expect(done.failed.map(({ path }) => path)).toEqual(
    ['from/f0', 'missing', 'other/f1'].map(path => served.path(path)),
  )
  expect(readFileSync(served.path('to/f1'), 'utf8')).toBe('first')
})

it('begins no file after an interruption, and leaves no temporary one', async () => {
  const ending = new AbortController()
  const onProgress = (now: CopyProgress): void => void (now.files > 0 && ending.abort())
  await expect(copy(ALL, { signal: ending.signal, onProgress })).rejects.toMatchObject({
    code: 'ERR_CONN_ABORTED',
    mayHaveRun: true,
  })
  const existing = readdirSync(served.path('to'))
  expect(existing.length).toBeLessThanOrEqual(8)
  expect(NAMES).toEqual(expect.arrayContaining(existing))
})
