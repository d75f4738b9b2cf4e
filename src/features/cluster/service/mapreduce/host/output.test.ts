import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { makeFolder, publishFolder } from './output.ts'

let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'putnext-output-'))
})
afterEach(() => rmSync(folder, { recursive: true }))

it('makes folders with those above, also at the same time, and does not try for ever', async () => {
  await Promise.all(['a/b/c', 'a/b/d', 'a/b/c'].map(path => makeFolder(join(folder, path))))
  expect(readdirSync(join(folder, 'a/b'))).toEqual(['c', 'd'])
  await expect(makeFolder('/proc/putnext/out')).rejects.toMatchObject({ code: 'ENOENT' })
})

it('an output that somebody has made meanwhile stays what it is', async () => {
  const [draft, output] = [join(folder, 'draft'), join(folder, 'out')]
  for (const path of [draft, output]) mkdirSync(path)
  writeFileSync(join(draft, 'part.1'), 'ours')
  writeFileSync(join(output, 'theirs'), '')
  await expect(publishFolder(draft, output, [['part.1', 'part']])).rejects.toThrow('exists already')
  expect(readdirSync(output)).toEqual(['theirs'])
  expect(existsSync(draft)).toBe(true)
})

it.each([
  ['a part is missing', (draft: string) => rmSync(join(draft, 'b.1')), 'b is missing from'],
  [
    'a part is cut off',
    (draft: string) => writeFileSync(join(draft, 'b.1'), 'b'),
    'has 1 bytes, but its task wrote 2',
  ],
  ['the draft is gone', (draft: string) => rmSync(draft, { recursive: true }), 'a is missing from'],
])('nothing is published if %s', async (_, damage, message) => {
  const [draft, output] = [join(folder, 'draft'), join(folder, 'out')]
  mkdirSync(draft)
  for (const name of ['a.1', 'b.1']) writeFileSync(join(draft, name), 'ab')
  damage(draft)
  const parts = ['a', 'b'].map(name => [`${name}.1`, name, 2] as const)
  await expect(publishFolder(draft, output, parts)).rejects.toThrow(message)
  expect(existsSync(output)).toBe(false)
})

it('several masters may publish the same draft, at once or later', async () => {
  const [draft, output] = [join(folder, 'draft'), join(folder, 'out')]
  mkdirSync(draft)
  for (const name of ['a.1', 'a.2']) writeFileSync(join(draft, name), 'ab')
  const publish = (): Promise<void> => publishFolder(draft, output, [['a.1', 'a', 2]])
  await Promise.all([publish(), publish()])
  await publish()
  expect(readdirSync(output)).toEqual(['_SUCCESS', 'a'])
})
