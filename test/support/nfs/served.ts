/** A file server that can end and come back, and a client on the same stack that goes on meanwhile. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'vitest'
import { checkNodeConfig, Node } from '../../../src/entry/node.ts'
import { Files, type FilesOptions } from '../../../src/features/nfs/client/index.ts'
import { NfsFailure } from '../../../src/features/nfs/service/failure.ts'
import { Nfsstat3 } from '../../../src/features/nfs/service/protocol/nfs3-types.ts'
import { NfsServer } from '../../../src/features/nfs/service/server.ts'
import { instant } from '../../../src/stack/base/time.ts'
import { HostMachine } from '../../../src/stack/machine/host.ts'
import { Arena } from '../../../src/stack/streams/mblk/arena.ts'

export class Served {
  readonly directory = mkdtempSync(join(tmpdir(), 'putnext-files-'))
  readonly node: Node
  server: NfsServer | null = null
  /** Somebody else has locked everything. */
  isLocked = false
  /** Called when the server is about to change a file. */
  onChange: () => void = () => {}
  private readonly clients: Files[] = []
  private readonly leaseMs: number
  private skippedMs = 0

  private constructor(leaseMs: number, node: Node, machine: HostMachine) {
    const { clock } = machine
    const now = clock.now.bind(clock)
    clock.now = () => instant(now() + this.skippedMs * 1_000)
    this.leaseMs = leaseMs
    this.node = node
  }

  static async start(leaseMs = 900): Promise<Served> {
    const arena = new Arena({ sizeBytes: 64 * 1024 * 1024, poison: true })
    const machine = new HostMachine(null)
    const node = await Node.start(checkNodeConfig({ version: 1, name: 'files' }), {
      arena,
      machine,
    })
    const served = new Served(leaseMs, node, machine)
    await served.serve()
    return served
  }

  /** @param names - of the exports, which all have the same directory */
  async serve(names: readonly string[] = ['data', 'other']): Promise<void> {
    const exported = { directory: this.directory, squash: 'none' as const }
    const admitChange = (): void => {
      this.onChange()
      if (this.isLocked) throw new NfsFailure(Nfsstat3.NFS3ERR_JUKEBOX)
    }
    this.server = await NfsServer.start(
      this.node,
      { exports: Object.fromEntries(names.map(name => [name, exported])), leaseMs: this.leaseMs },
      { changing: new Set(), admit: () => {}, admitChange },
    )
  }

  async stop(): Promise<void> {
    await this.server?.close()
    this.server = null
  }

  async connect(options: FilesOptions = {}, place = 'nfs://127.0.0.1/data'): Promise<Files> {
    const files = await Files.connect(this.node, place, { uid: 0, gid: 0, ...options })
    this.clients.push(files)
    return files
  }

  path(name: string): string {
    return join(this.directory, name)
  }

  /** Advances the clock of the server and its clients. */
  skip(ms: number): void {
    this.skippedMs += ms
  }

  /** Until `waiting` ends, minutes pass at once while the server is away: a short patience would not bear load. */
  async hurry<T>(waiting: Promise<T>): Promise<T> {
    const skipping = setInterval(() => this.skip(this.server === null ? 60_000 : 0), 10)
    return waiting.finally(() => clearInterval(skipping))
  }

  /** Ends all of it; no memory is left. */
  async end(): Promise<void> {
    for (const files of this.clients) files.close()
    await this.stop()
    expect(await this.node.close()).toMatchObject({ arenaWhole: true })
    rmSync(this.directory, { recursive: true })
  }
}
