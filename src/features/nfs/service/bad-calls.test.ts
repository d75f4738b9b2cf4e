// @module-tag long
/** Calls that cannot be done get the protocol's own error, and change nothing. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type FileClient, FileSite, NOTHING_SET } from '../../../../test/support/nfs/file-site.ts'
import { XdrOpaque } from '../../../distributed/rpc/xdr/index.ts'
import { Createmode3, Ftype3, type NfsFh3, Nfsstat3 as S, StableHow } from './protocol/nfs3-types.ts'

let site: FileSite
let client: FileClient
let root: NfsFh3

beforeEach(async () => {
  site = new FileSite()
  await site.start()
  client = await site.client()
  root = await site.root(client)
  writeFileSync(join(site.directory, 'a'), 'hello')
  mkdirSync(join(site.directory, 'd'))
})
afterEach(() => site.end())

const how = { mode: Createmode3.GUARDED, objAttributes: NOTHING_SET } as const
const symlink = { symlinkAttributes: NOTHING_SET, symlinkData: 'a' }
const what = { type: Ftype3.NF3FIFO, pipeAttributes: NOTHING_SET } as const

async function handleOf(name: string): Promise<NfsFh3> {
  const answer = await client.nfs.lookup({ what: { dir: root, name } })
  if (answer.status !== S.NFS3_OK) throw new Error(`lookup ${name}: ${answer.status}`)
  return answer.resok.object
}

type Where = { readonly dir: NfsFh3; readonly name: string }

/** Each procedure that makes a name, or takes one away. */
function callsWith(name: string, file: NfsFh3): Record<string, () => Promise<{ status: S }>> {
  const { nfs } = client
  const where = { dir: root, name }
  const [known, fresh] = ['a', 'fresh'].map(each => ({ dir: root, name: each })) as [Where, Where]
  return {
    create: () => nfs.create({ where, how }),
    mkdir: () => nfs.mkdir({ where, attributes: NOTHING_SET }),
    symlink: () => nfs.symlink({ where, symlink }),
    mknod: () => nfs.mknod({ where, what }),
    link: () => nfs.link({ file, link: where }),
    'rename to': () => nfs.rename({ from: known, to: where }),
    'rename from': () => nfs.rename({ from: where, to: fresh }),
    remove: () => nfs.remove({ object: where }),
    rmdir: () => nfs.rmdir({ object: where }),
  }
}

async function statusesOf(calls: ReturnType<typeof callsWith>): Promise<Record<string, S>> {
  const found: Record<string, S> = {}
  for (const [name, call] of Object.entries(calls)) found[name] = (await call()).status
  return found
}

const everywhere = (calls: object, status: S): Record<string, S> =>
  Object.fromEntries(Object.keys(calls).map(name => [name, status]))

/** What the server keeps for itself comes and goes. */
const names = (): string[] =>
  readdirSync(site.directory, { recursive: true, encoding: 'latin1' })
    .filter(name => !name.startsWith('.putnext-nfs-key'))
    .toSorted()

describe('nfs/server: calls that cannot be done', () => {
  const dots = { 'rename to': S.NFS3ERR_INVAL, 'rename from': S.NFS3ERR_INVAL, remove: S.NFS3ERR_ISDIR }
  it.each([
    ['an empty name', '', S.NFS3ERR_ACCES, {}],
    ['a slash', 'd/x', S.NFS3ERR_ACCES, {}],
    ['a way out', '../x', S.NFS3ERR_ACCES, {}],
    ['a zero byte', 'x\0y', S.NFS3ERR_ACCES, {}],
    ['256 bytes', 'x'.repeat(256), S.NFS3ERR_NAMETOOLONG, {}],
    ['the directory itself', '.', S.NFS3ERR_EXIST, { ...dots, rmdir: S.NFS3ERR_INVAL }],
    ['the directory above', '..', S.NFS3ERR_EXIST, dots],
  ])('RFC 1813 §3.2: %s is not a name for a file', async (_, name, status, others) => {
    const calls = callsWith(name, await handleOf('a'))
    expect(await statusesOf(calls)).toEqual({ ...everywhere(calls, status), ...others })
    expect(names()).toEqual(['a', 'd'])
  })

  it('a name of 255 bytes is one', async () => {
    const name = '\xe9'.repeat(255)
    const file = await handleOf('a')
    const { create, mkdir, symlink, mknod, link, remove, rmdir, ...renames } = callsWith(name, file)
    for (const [make, away] of [
      [create!, remove!],
      [mkdir!, rmdir!],
      [symlink!, remove!],
      [mknod!, remove!],
      [link!, remove!],
      [renames['rename to']!, renames['rename from']!],
    ] as const) {
      expect((await make()).status).toBe(S.NFS3_OK)
      expect(names()).toContain(name)
      expect((await away()).status).toBe(S.NFS3_OK)
    }
    expect(names()).toEqual(['d', 'fresh'])
  })

  it('an export that is taken out of the node file: its handles are stale, also where another one is left', async () => {
    const [file, directory] = [await handleOf('a'), await handleOf('d')]
    await site.stop()
    const other = join(site.directory, 'd')
    await site.start({ exports: { other: { directory: other, squash: 'none', insecure: true } } })
    client = await site.client()
    const { nfs } = client
    const left = await site.root(client, '/other')
    const data = XdrOpaque.of(Buffer.from('HELLO'))
    const write = { file, offset: 0, count: 5, stable: StableHow.UNSTABLE, data }
    const newAttributes = { ...NOTHING_SET, size: { setIt: true, size: 0 } } as const
    const list = { dir: root, cookie: 0n, cookieverf: new Uint8Array(8) }
    const calls = {
      ...callsWith('a', file),
      getattr: () => nfs.getattr({ object: file }),
      setattr: () => nfs.setattr({ object: file, newAttributes, guard: { check: false } }),
      lookup: () => nfs.lookup({ what: { dir: root, name: 'a' } }),
      access: () => nfs.access({ object: file, access: 1 }),
      readlink: () => nfs.readlink({ symlink: file }),
      read: () => nfs.read({ file, offset: 0, count: 5 }),
      write: () => nfs.write(write),
      readdir: () => nfs.readdir({ ...list, count: 4_096 }),
      readdirplus: () => nfs.readdirplus({ ...list, dircount: 4_096, maxcount: 4_096 }),
      fsstat: () => nfs.fsstat({ fsroot: root }),
      fsinfo: () => nfs.fsinfo({ fsroot: root }),
      pathconf: () => nfs.pathconf({ object: root }),
      commit: () => nfs.commit({ file, offset: 0, count: 0 }),
      // The same directory is exported, under another name.
      'create in it': () => nfs.create({ where: { dir: directory, name: 'x' }, how }),
      'link out of it': () => nfs.link({ file, link: { dir: left, name: 'x' } }),
      'rename out of it': () => nfs.rename({ from: { dir: root, name: 'a' }, to: { dir: left, name: 'x' } }),
      'rename into it': () => nfs.rename({ from: { dir: left, name: 'y' }, to: { dir: root, name: 'x' } }),
    }
    writeFileSync(join(other, 'y'), '')
    expect(await statusesOf(calls)).toEqual(everywhere(calls, S.NFS3ERR_STALE))
    expect((await client.mount.mnt('/data')).fhsStatus).toBe(S.NFS3ERR_NOENT)
    expect(readFileSync(join(site.directory, 'a'), 'utf8')).toBe('hello')
    expect(names().filter(name => !name.includes('.putnext'))).toEqual(['a', 'd', 'd/y'])
    expect(existsSync(join(other, 'x'))).toBe(false)
  })
})
