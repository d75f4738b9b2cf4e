/** The interface of a store, and etcd itself, on ports of this host's loopback. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Store } from '../../../src/distributed/store/server/store.ts'
import { SingleStore } from '../../../src/features/store/service/etcd/etcd-store.ts'
import { EtcdServer } from '../../../src/features/store/service/etcd/server.ts'
import { kernelHost } from '../../../src/stack/kernel/index.ts'
import { HostMachine } from '../../../src/stack/machine/host.ts'
import { freePort } from '../../support/free-port.ts'
import { until } from '../../support/until.ts'

export class Loopback {
  readonly folder = mkdtempSync(join(tmpdir(), 'putnext-etcd-'))
  readonly host = kernelHost({})
  store!: Store
  private server: EtcdServer | null = null
  private readonly children: ChildProcess[] = []

  /** @returns where our server listens */
  async start(): Promise<string> {
    const { clock, timers, identity: random } = this.host.runtime
    const { disk } = new HostMachine().beginLife()
    const place = { disk, folder: join(this.folder, 'store'), name: 'default', found: true }
    this.store = await Store.open({ ...place, random, clock, timers })
    const port = await freePort()
    const address = `127.0.0.1:${port}`
    const seen = new SingleStore(
      () => this.store,
      'default',
      () => [`http://${address}`],
    )
    this.server = await EtcdServer.start(this.host, seen, {
      port,
      address: '127.0.0.1',
      reportLimit: () => {},
    })
    return address
  }

  /** @param directory - of an etcd that was there before @returns where it listens */
  async startEtcd(directory = join(this.folder, 'etcd')): Promise<string> {
    const [client, peer] = [`127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`]
    const urls = ['--listen-client-urls', '--advertise-client-urls'].flatMap(name => [
      name,
      `http://${client}`,
    ])
    const child = spawn('etcd', [
      '--data-dir',
      directory,
      ...urls,
      '--listen-peer-urls',
      peer,
      '--logger',
      'zap',
    ])
    this.children.push(child)
    let said = ''
    child.stderr.on('data', chunk => (said += String(chunk)))
    await until(() => said.includes('insecure') || child.exitCode !== null, 'etcd')
    if (child.exitCode !== null) throw new Error(said)
    return client
  }

  async close(): Promise<void> {
    this.server?.close()
    for (const child of this.children)
      if (child.exitCode === null && child.kill('SIGKILL')) await once(child, 'exit')
    await this.store?.close()
    await this.host.close()
    rmSync(this.folder, { recursive: true, force: true })
  }
}
