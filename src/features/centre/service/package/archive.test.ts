import { createHash } from 'node:crypto'
import { gunzipSync } from 'node:zlib'
import { expect, it } from 'vitest'
import { Prng } from '../../../../stack/base/prng.ts'
import { makeArchive, readArchive } from './archive.ts'

it('names that are not ASCII keep every letter, and have the same bytes on every version of Node', async () => {
  const random = new Prng(1)
  const word = (): string =>
    Array.from({ length: 70 + random.below(30) }, () => (random.below(9) ? 'a' : 'я')).join('')
  const names = Array.from({ length: 1_000 }, (_, at) => (at % 2 ? word() : `${word()}/${word()}`))
  const files = new Map<string, Uint8Array>(names.map(name => [name, Buffer.from('x')]))
  files
    .set('package.json', Buffer.from('{"name":"p","version":"1.0.0","main":"i.js"}'))
    .set('i.js', Buffer.of())
  const archive = await makeArchive(files)
  const read = (await readArchive(archive)).files
  expect(names.filter(name => !read.has(name))).toEqual([])
  expect(createHash('sha256').update(gunzipSync(archive)).digest('hex')).toBe(
    '9064942e1814636adff8923e93a0b1745388e5b63a8a5ad4aa6659a9810366f5',
  )
})
