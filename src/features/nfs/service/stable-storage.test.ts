// @module-tag long
/** What the server has answered is on stable storage (RFC 1813 §4.8), on a disk that keeps only what was synced. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type FileClient, FileSite, NOTHING_SET } from '../../../../test/support/nfs/file-site.ts'
import { SyncedDisk } from '../../../../test/support/nfs/synced-disk.ts'
import { XdrOpaque } from '../../../distributed/rpc/xdr/index.ts'
import { Files } from '../client/index.ts'
import { CLIENTS_FILE } from './export-key.ts'
import { Createmode3, type NfsFh3, type Sattr3, StableHow } from './protocol/nfs3-types.ts'

let site: FileSite
let disk: SyncedDisk
let nfs: FileClient['nfs']
let root: NfsFh3

beforeEach(async () => {
  site = new FileSite()
  mkdirSync(join(site.directory, 'd'))
  for (const name of ['a', 'd/b']) writeFileSync(join(site.directory, name), 'old')
  disk = new SyncedDisk(site.directory, CLIENTS_FILE)
  await site.start()
  const client = await site.client()
  nfs = client.nfs
  root = await site.root(client)
})
afterEach(async () => {
  disk.end()
  await site.end()
})

async function handleOf(name: string): Promise<NfsFh3> {
  const answer = await nfs.lookup({ what: { dir: root, name } })
  if (answer.status !== 0) throw new Error(`${answer.status}`)
  return answer.resok.object
}

async function write(stable: StableHow): Promise<void> {
  const data = XdrOpaque.of(Buffer.from('new'))
  const answer = await nfs.write({ file: await handleOf('a'), offset: 0, count: 3, stable, data })
  expect(answer).toMatchObject({ status: 0, resok: { committed: stable } })
}

const where = (name: string) => ({ dir: root, name })
const size = (bytes: number): Sattr3 => ({ ...NOTHING_SET, size: { setIt: true, size: bytes } })
const unchecked = { mode: Createmode3.UNCHECKED, objAttributes: size(0) } as const
const guarded = { mode: Createmode3.GUARDED, objAttributes: size(7) } as const
const exclusive = { mode: Createmode3.EXCLUSIVE, verf: Buffer.from('01234567') } as const
const noGuard = { check: false } as const

describe('nfs/stable-storage', () => {
  it('the bytes of an unstable WRITE are lost with the power, until COMMIT', async () => {
    await write(StableHow.UNSTABLE)
    expect(disk.afterLossOfPower()['/a']).toMatch(/ old$/)
    expect((await nfs.commit({ file: await handleOf('a'), offset: 0, count: 0 })).status).toBe(0)
    expect(disk.afterLossOfPower()['/a']).toMatch(/ new$/)
    expect(disk.afterLossOfPower()).toEqual(disk.now())
  })

  it.each([
    ['DATA_SYNC', StableHow.DATA_SYNC],
    ['FILE_SYNC', StableHow.FILE_SYNC],
  ])('the bytes of a WRITE with %s survive', async (_, stable) => {
    await write(stable)
    expect(disk.afterLossOfPower()['/a']).toMatch(/ new$/)
    if (stable === StableHow.FILE_SYNC) expect(disk.afterLossOfPower()).toEqual(disk.now())
  })

  it.each<[string, () => Promise<{ readonly status: number }>]>([
    ['CREATE', () => nfs.create({ where: where('x'), how: guarded })],
    ['CREATE of a file that is there', () => nfs.create({ where: where('a'), how: unchecked })],
    ['CREATE, exclusive', () => nfs.create({ where: where('x'), how: exclusive })],
    ['MKDIR', () => nfs.mkdir({ where: where('x'), attributes: NOTHING_SET })],
    [
      'SYMLINK',
      () => nfs.symlink({ where: where('x'), symlink: { symlinkAttributes: NOTHING_SET, symlinkData: 'a' } }),
    ],
    ['LINK', async () => nfs.link({ file: await handleOf('a'), link: where('x') })],
    ['REMOVE', () => nfs.remove({ object: where('a') })],
    ['RENAME', () => nfs.rename({ from: where('a'), to: where('x') })],
    [
      'RENAME to another directory',
      async () => nfs.rename({ from: where('a'), to: { dir: await handleOf('d'), name: 'b' } }),
    ],
    [
      'SETATTR of a size',
      async () => nfs.setattr({ object: await handleOf('a'), newAttributes: size(1), guard: noGuard }),
    ],
    [
      'SETATTR of a directory’s mode',
      async () => {
        const newAttributes = { ...NOTHING_SET, mode: { setIt: true, mode: 0o700 } } as const
        return nfs.setattr({ object: await handleOf('d'), newAttributes, guard: noGuard })
      },
    ],
  ])('what %s did survives a loss of power', async (_, call) => {
    const before = disk.now()
    expect((await call()).status).toBe(0)
    expect(disk.now()).not.toEqual(before)
    expect(disk.afterLossOfPower()).toEqual(disk.now())
  })

  it('what RMDIR took away stays away', async () => {
    expect((await nfs.mkdir({ where: where('x'), attributes: NOTHING_SET })).status).toBe(0)
    expect((await nfs.rmdir({ object: where('x') })).status).toBe(0)
    expect(disk.afterLossOfPower()).toEqual(disk.now())
  })

  it('a file that a client has written is whole', async () => {
    const files = await Files.connect(site.node, 'nfs://127.0.0.1/data', { uid: 0, gid: 0 })
    await files.write('a', Buffer.alloc(3_000_000, 'new'))
    expect(disk.afterLossOfPower()).toEqual(disk.now())
    files.close()
  })
})
