// @module-tag long
import { chmodSync, chownSync, closeSync, openSync, readdirSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { setAcl } from '../../../../test/support/nfs/acl.ts'
import { FileSite } from '../../../../test/support/nfs/file-site.ts'
import { RpcError } from '../../../distributed/rpc/index.ts'
import type { RpcContext } from '../../../distributed/rpc/stub-types.ts'
import { missing, titleWithSkipReason } from '../../../stack/host/testing/requirements.ts'
import { setTrust, type Trust } from '../../../stack/transport/trust.ts'
import { Files, type FilesOptions } from '../client/index.ts'
import { LocalTree } from '../client/local-tree.ts'
import { AclV3Client, HAS_ACCESS } from './acl/acl-types.ts'
import { type Acl, aclOfMode, readAcl, toWire } from './acl/entries.ts'
import { ExportAdmission } from './admission.ts'
import type { NfsExport } from './nfs-export.ts'
import { LockStatus, NlmV4Client } from './nlm/nlm-types.ts'
import { Nfsstat3 } from './protocol/nfs3-types.ts'

const URL = 'nfs://127.0.0.1:2049/data'
let site: FileSite
const clients: Files[] = []
afterEach(() => {
  for (const each of clients.splice(0)) each.close()
  return site.end()
})

async function connect(options: FilesOptions = {}): Promise<Files> {
  clients.push(await Files.connect(site.node, URL, options))
  return clients.at(-1)!
}

async function start(options: object = {}): Promise<void> {
  site = new FileSite(options)
  await site.start()
}

describe('who may call', () => {
  it.each(['tcp', 'udp'] as const)('no program serves an unprivileged port over %s', async transport => {
    await start()
    const dir = await site.root(await site.client())
    await site.stop()
    await site.start({ exports: { data: { directory: site.directory, squash: 'none' } } })
    const messages: string[] = []
    vi.spyOn(site.node.runtime, 'event').mockImplementation((_level, _name, text) => void messages.push(text))
    const { mount, nfs, rpc } = await site.client(0, 0, [], transport)
    expect((await mount.mnt('/data')).fhsStatus).toBe(Nfsstat3.NFS3ERR_ACCES)
    expect((await nfs.getattr({ object: dir })).status).toBe(Nfsstat3.NFS3ERR_ACCES)
    expect((await new AclV3Client(rpc).get(dir.data, HAS_ACCESS)).status).toBe(Nfsstat3.NFS3ERR_ACCES)
    const none = new Uint8Array(0)
    const lock = { callerName: 'a', handle: dir.data, owner: none, process: 1, offset: 0n, length: 0n }
    expect((await new NlmV4Client(rpc).unlock({ cookie: none, lock })).status).toBe(LockStatus.FAILED)
    expect(messages).toEqual([expect.stringContaining('add "insecure: true" to services.nfs.exports.data')])
  })

  it('our client takes a privileged port, and is told what is missing without one', async () => {
    await start({ insecure: false })
    const files = await connect()
    await files.write('a', 'b')
    const refused = Files.connect(site.node, URL, { securePort: false }).then(async other => {
      await other.read('a').finally(() => other.close())
    })
    await expect(refused).rejects.toMatchObject({
      message: expect.stringContaining('unprivileged port'),
      hint: expect.stringMatching(/insecure: true.*act as any other/),
    })
  })

  it.each([
    ['person', 700, false, 'nobody'],
    ['host', 700, false, 'nobody'],
    ['balancer', 700, false, 'nobody'],
    [undefined, 700, false, 'nobody'],
    ['person', 40_000, true, 'nobody'],
    ['node', 40_000, false, 'nobody'],
    [undefined, 40_000, true, 'wrong port'],
    ['node', 700, false, 'believed'],
    ['host', 700, true, 'believed'],
  ])('under trust, a %s at port %i, listed: %s, is %s', async (kind, port, hasHosts, standing) => {
    await start()
    const { runtime } = site.node
    const exported = { admits: () => true, hasHosts, isInsecure: false } as unknown as NfsExport
    const context = { peer: `10.0.0.1:${port}`, principal: { identity: kind && { kind } } } as RpcContext
    setTrust(runtime, {} as Trust)
    const found = new ExportAdmission(runtime).trustLevel(exported, context)
    setTrust(runtime, null)
    expect(found).toBe(standing)
  })
})

const reason = missing('shim') || (process.geteuid?.() === 0 ? '' : 'not root')

describe.skipIf(reason !== '')(titleWithSkipReason('a replaced file', reason), () => {
  const path = (name: string): string => join(site.directory, name)
  const aclOf = (name: string): Promise<Acl> => {
    const fd = openSync(path(name), 'r')
    return readAcl(fd, 'access').finally(() => closeSync(fd))
  }
  /** Checks the draft while it is written. */
  async function* content(): AsyncGenerator<Uint8Array> {
    const draft = readdirSync(site.directory).find(name => /^\.putnext-[0-9a-f]{16}$/.test(name))!
    expect(statSync(path(draft)).mode & 0o77).toBe(0)
    yield Buffer.from('new')
  }

  it.each(['on the server', 'here'])('%s keeps its ACL, and gets none from its directory', async where => {
    await start()
    for (const name of ['listed', 'plain']) writeFileSync(path(name), 'old', { mode: 0o640 })
    setAcl(path('listed'), 'access', 1_234, 6, 0)
    setAcl(site.directory, 'default', 4_321, 6, 0)
    const files = await connect()
    const tree = new LocalTree(site.node.runtime)
    for (const name of ['listed', 'plain']) {
      const before = [await aclOf(name), statSync(path(name)).mode]
      const slot = await tree.slot((await tree.find(site.directory))!, name, null)
      if (where === 'here')
        await tree.file(slot, { mode: 0o666, setsMode: false, hasHoles: false }, content())
      else await files.write(name, content())
      expect([await aclOf(name), statSync(path(name)).mode]).toEqual(before)
    }
  })

  it('is refused if the server hides ACLs, unless only its owner has rights', async () => {
    await start()
    writeFileSync(path('listed'), 'old', { mode: 0o640 })
    writeFileSync(path('private'), 'old', { mode: 0o600 })
    const absent = Object.assign(Object.create(RpcError.prototype), {
      status: 'PROG_UNAVAIL',
      outcome: 'answered',
    })
    const get = vi.spyOn(AclV3Client.prototype, 'get').mockRejectedValue(absent)
    onTestFinished(() => get.mockRestore())
    const files = await connect()
    await expect(files.write('listed', 'new')).rejects.toMatchObject({ code: 'ERR_NOT_SUPPORTED' })
    await files.write('private', 'new')
    await (await connect({ hasAcls: false })).write('listed', 'new')
  })

  it("gives another group none of the old group's rights, and only its owner sets its ACL", async () => {
    await start()
    chmodSync(site.directory, 0o777)
    writeFileSync(path('a'), 'old')
    chmodSync(path('a'), 0o664)
    chownSync(path('a'), 1_234, 50)
    const files = await connect({ uid: 1_234, gid: 100 })
    await files.write('a', content())
    expect(statSync(path('a'))).toMatchObject({ gid: 100, mode: 0o100644 })
    const stranger = await site.client(4_321)
    const found = await stranger.nfs.lookup({ what: { dir: await site.root(stranger), name: 'a' } })
    const access = toWire(aclOfMode(0o777))
    const lists = { mask: HAS_ACCESS, accessCount: 4, access, defaultCount: 0, defaults: [] }
    const handle = 'resok' in found ? found.resok.object.data : new Uint8Array(0)
    expect((await new AclV3Client(stranger.rpc).set(handle, lists)).status).toBe(Nfsstat3.NFS3ERR_PERM)
  })
})
