/** A node with a store and the interface of etcd, a kernel that reaches it through a TUN device, and etcd itself beside that. */

import { join } from 'node:path'
import { Store } from '../../../src/distributed/store/server/store.ts'
import { SingleStore } from '../../../src/features/store/service/etcd/etcd-store.ts'
import { EtcdServer } from '../../../src/features/store/service/etcd/server.ts'
import { ETCD_PORT } from '../../../src/features/store/service/etcd/settings.ts'
import { HostMachine } from '../../../src/stack/machine/host.ts'
import { CallerGate } from '../../../src/stack/socket/caller-gate.ts'
import { STACK4, TcpSite } from '../tcp/site.ts'

export class EtcdSite {
  readonly tcp: TcpSite
  readonly store: Store
  private readonly folder: string
  private readonly server: EtcdServer

  private constructor(tcp: TcpSite, folder: string, store: Store, server: EtcdServer) {
    this.tcp = tcp
    this.folder = folder
    this.store = store
    this.server = server
  }

  /** @param folder - for what both keep */
  static async open(folder: string): Promise<EtcdSite> {
    const tcp = await TcpSite.open()
    const node = tcp.side.node!
    const { clock, timers, identity: random } = node.runtime
    const { disk } = new HostMachine().beginLife()
    const place = { disk, folder: join(folder, 'store'), name: 'default', found: true }
    const store = await Store.open({ ...place, random, clock, timers })
    const seen = new SingleStore(
      () => store,
      'default',
      () => [`http://${STACK4}:${ETCD_PORT}`],
    )
    const gate = new CallerGate(node, { noun: 'etcd', place: 'the test', from: 'anyone' })
    const server = await EtcdServer.start(node, seen, { port: ETCD_PORT, gate, reportLimit: () => {} })
    return new EtcdSite(tcp, folder, store, server)
  }

  /** @returns where it listens */
  async startEtcd(): Promise<string> {
    const place = '127.0.0.1:2379'
    const url = `http://${place}`
    const etcd = this.tcp.run('etcd', [
      ...['--data-dir', join(this.folder, 'etcd'), '--logger', 'zap', '--log-level', 'info'],
      ...[
        '--listen-client-urls',
        url,
        '--advertise-client-urls',
        url,
        '--listen-peer-urls',
        'http://127.0.0.1:2380',
      ],
    ])
    await etcd.said(/serving insecure client requests|serving client traffic insecurely/)
    return place
  }

  async close(): Promise<void> {
    this.server.close()
    await this.store.close()
    await this.tcp.close()
  }
}
