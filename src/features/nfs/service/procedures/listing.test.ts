import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { type FileClient, FileSite } from '../../../../../test/support/nfs/file-site.ts'
import { NfsExport } from '../nfs-export.ts'
import { type NfsFh3, Nfsstat3 } from '../protocol/nfs3-types.ts'

const FILES = Array.from({ length: 600 }, (_, i) => `file${i}`)

let site: FileSite
let client: FileClient
let root: NfsFh3

const add = (name: string): void => writeFileSync(join(site.directory, name), '')

beforeEach(async () => {
  site = new FileSite({})
  await site.start()
  client = await site.client()
  root = await site.root(client)
  FILES.forEach(add)
})

afterEach(async () => {
  vi.restoreAllMocks()
  await site.end()
})

/** Lists in parts of about 30 names. @returns the names, and the cookie with which each part was asked for */
async function list(afterPart: (count: number) => void = () => {}) {
  const names: string[] = []
  const cookies: bigint[] = []
  for (let cookie = 0n; ;) {
    cookies.push(cookie)
    const answer = await client.nfs.readdir({
      dir: root,
      cookie,
      cookieverf: new Uint8Array(8),
      count: 1_024,
    })
    if (answer.status !== Nfsstat3.NFS3_OK) throw new Error(`${answer.status}`)
    const { entries, eof } = answer.resok.reply
    names.push(...entries.map(({ name }) => name))
    if (eof) return { names, cookies }
    cookie = entries.at(-1)!.cookie
    afterPart(cookies.length)
  }
}

const oldOnes = (names: string[]): string[] => names.filter(name => name.startsWith('file')).sort()

it('reads a directory that changes all the time twice for a listing, not once for each part', async () => {
  const isListed = vi.spyOn(NfsExport.prototype, 'isListed')
  const { names, cookies } = await list(count => add(`new${count}`))
  expect(cookies.length).toBeGreaterThan(15)
  expect(oldOnes(names)).toEqual(FILES.toSorted())
  expect(isListed.mock.calls.filter(([, name]) => name === 'file0')).toHaveLength(2)
})

it('shows the next listing all that was added, and asks a cache for no outdated part', async () => {
  const added = FILES.map(name => `new-${name}`)
  const first = await list(count => {
    if (count === 1) add('early')
    if (count === 2) added.forEach(add)
  })
  const second = await list()
  expect(second.names).toEqual(expect.arrayContaining([...FILES, ...added, 'early']))
  for (const name of added) rmSync(join(site.directory, name))
  const third = await list()
  expect(third.cookies.filter(cookie => first.cookies.slice(2).includes(cookie))).toEqual([])
})

it('leaves out the names that are removed during a listing', async () => {
  const { names } = await list(count => {
    if (count <= 2) add(`new${count}`)
    if (count !== 3) return
    for (const name of FILES) rmSync(join(site.directory, name))
  })
  expect(names.length).toBeLessThan(100)
})
