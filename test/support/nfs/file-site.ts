/** A node that serves a new directory, and a client of it on the same node. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'vitest'
import { RpcClient, sysAuth } from '../../../src/distributed/rpc/index.ts'
import { checkNodeConfig, Node } from '../../../src/entry/node.ts'
import { MountV3Client } from '../../../src/features/nfs/service/protocol/mount3-types.ts'
import {
  type NfsFh3,
  NfsV3Client,
  type Sattr3,
} from '../../../src/features/nfs/service/protocol/nfs3-types.ts'
import { Arena } from '../../../src/stack/streams/mblk/arena.ts'

export const NOTHING_SET: Sattr3 = {
  mode: { setIt: false },
  uid: { setIt: false },
  gid: { setIt: false },
  size: { setIt: false },
  atime: { setIt: 0 },
  mtime: { setIt: 0 },
}

/** Of one user. */
export interface FileClient {
  readonly nfs: NfsV3Client
  readonly mount: MountV3Client
  readonly rpc: RpcClient
}

export class FileSite {
  readonly directory = mkdtempSync(join(tmpdir(), 'putnext-nfs-'))
  node!: Node
  /** Further keys of the node's configuration. */
  config: object = {}
  private readonly clients: RpcClient[] = []
  private readonly options: object
  private readonly services: object

  /** @param options - of the export `data` @param services - of the node, beside it */
  constructor(options: object = {}, services: object = {}) {
    this.options = options
    this.services = services
  }

  async start(more: object = {}): Promise<void> {
    const data = { directory: this.directory, squash: 'none', insecure: true, ...this.options }
    const services = { nfs: { exports: { data }, ...more }, ...this.services }
    const arena = new Arena({ sizeBytes: 32 * 1024 * 1024, poison: true })
    this.node = await Node.start(checkNodeConfig({ version: 1, name: 'files', services, ...this.config }), {
      arena,
      shim: null,
    })
  }

  async client(
    uid = 0,
    gid = uid,
    gids: readonly number[] = [],
    transport: 'tcp' | 'udp' = 'tcp',
  ): Promise<FileClient> {
    const credentials = sysAuth({ stamp: 1, machineName: 'test', uid, gid, gids })
    const rpc = await RpcClient.connect(this.node, {
      address: '127.0.0.1',
      port: 2049,
      transport,
      credentials,
    })
    this.clients.push(rpc)
    return { rpc, nfs: new NfsV3Client(rpc), mount: new MountV3Client(rpc) }
  }

  async root({ mount }: FileClient, path = '/data'): Promise<NfsFh3> {
    const answer = await mount.mnt(path)
    if (answer.fhsStatus !== 0) throw new Error(`mount: ${answer.fhsStatus}`)
    return { data: answer.mountinfo.fhandle }
  }

  async stop(): Promise<void> {
    for (const client of this.clients.splice(0)) await client.close()
    expect(await this.node.close()).toMatchObject({ arenaWhole: true })
  }

  async end(): Promise<void> {
    await this.stop()
    rmSync(this.directory, { recursive: true })
  }
}
