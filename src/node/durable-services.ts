/** What a node does for the distributed layer: its store, its part in elections and clusters, its vote for others. */

import { resolve } from 'node:path'
import type { WitnessServer } from '../dist/device/server.ts'
import type { ElectionServer } from '../dist/election/server.ts'
import type { Member } from '../dist/member/member.ts'
import type { StoreServer } from '../dist/store/server.ts'
import type { Disk } from '../machine/disk.ts'
import type { BalancerService } from '../service/balancer/service.ts'
import type { EtcdServer } from '../service/etcd/server.ts'
import type { EtcdStoreServer } from '../service/etcd-client/store-server.ts'
import type { DnsServer } from '../service/naming/dns/server.ts'
import type { Names } from '../service/naming/names.ts'
import type { SocketHost } from '../socket/host.ts'
import type { NodeConfig } from './config.ts'
import { ownAddress } from './live-addresses.ts'
import type { Network } from './network.ts'
import type { JobsHost, NodeJobs } from './node-jobs.ts'
import type { NodeMapReduce } from './node-mapreduce.ts'
import type { NodeMember } from './node-member.ts'
import type { NodeNames } from './node-names.ts'
import type { NodeFiles } from './node-nfs.ts'
import type { NodePrograms } from './node-programs.ts'

interface DurableHost extends SocketHost {
  readonly name: string
  readonly config: NodeConfig
  readonly disk: Disk
  readonly network: Pick<Network, 'describe' | 'balance' | 'holdAddress' | 'releaseAddress'>
  readonly openPrograms: JobsHost['openPrograms']
}

export class DurableServices {
  private readonly node: DurableHost
  private store: StoreServer | EtcdStoreServer | null = null
  private etcd: EtcdServer | null = null
  private witness: WitnessServer | null = null
  private nfs: NodeFiles | null = null
  private elector: ElectionServer | null = null
  private cluster: NodeMember | null = null
  private jobs: NodeJobs | null = null
  private naming: NodeNames | null = null
  private front: BalancerService | null = null
  private dns: DnsServer | null = null
  private mapreduce: NodeMapReduce | null = null
  private programs: NodePrograms | null = null

  constructor(node: DurableHost) {
    this.node = node
  }

  /**
   * Starts those that the configuration names.
   * @param directory - what their own directories are relative to
   * @throws StackError; {@link close} or {@link abandon} ends those that run already
   */
  async start(directory: string): Promise<void> {
    const { witness, store, election, names, dns, balancer } = this.node.config.services
    await this.openWitness(witness, directory)
    await this.openStore(store, directory)
    await this.joinElections(election, directory)
    await this.openFiles(directory)
    if (names !== null) {
      const { NodeNames } = await import('./node-names.ts')
      this.naming = new NodeNames(this.node, names)
    }
    if (dns !== null) {
      const { startDns } = await import('./node-dns.ts')
      this.dns = startDns(this.node, dns, this.names)
    }
    await this.joinCluster(directory)
    await this.offerPrograms(directory)
    if (balancer === null) return
    const { startBalancer } = await import('./node-balancer.ts')
    this.front = await startBalancer(this.node, this.names, balancer)
  }

  private async offerPrograms(directory: string): Promise<void> {
    const { programs, names } = this.node.config.services
    if (programs === null || this.naming === null || names === null) return
    const { NodePrograms } = await import('./node-programs.ts')
    const place = { ...this.naming, ttlMs: names.ttlMs }
    this.programs = await NodePrograms.start(this.node, place, programs, directory)
  }

  private async joinCluster(directory: string): Promise<void> {
    const { member, mapreduce } = this.node.config.services
    if (member === null) return
    const { NodeMember } = await import('./node-member.ts')
    this.cluster = new NodeMember(this.node, member)
    await this.takeJobs(this.cluster, directory)
    if (mapreduce === null) return
    const { NodeMapReduce } = await import('./node-mapreduce.ts')
    this.mapreduce = await NodeMapReduce.start(this.node, this.cluster, member, mapreduce, directory)
  }

  /** Null if the configuration names no store of names. */
  get names(): Names | null {
    return this.naming?.names ?? null
  }

  /** When others find the services of the configuration. */
  async announced(): Promise<void> {
    await this.naming?.announced
  }

  /** By part. */
  get counters(): Readonly<Record<string, Readonly<Record<string, number>>>> {
    return this.dns === null ? {} : { dns: this.dns.counters }
  }

  /** Null if the configuration names no cluster. */
  get member(): Member | null {
    return this.cluster?.member ?? null
  }

  /** Null if the configuration does not make the node the front of others. */
  get balancer(): BalancerService | null {
    return this.front
  }

  /** Null if the configuration does not make the node a member of elections. */
  get election(): ElectionServer | null {
    return this.elector
  }

  private async takeJobs(cluster: NodeMember, directory: string): Promise<void> {
    const { node } = this
    const { jobs } = node.config.services
    if (jobs === null) return
    const { NodeJobs } = await import('./node-jobs.ts')
    const place = { ...jobs, directory: resolve(directory, jobs.directory) }
    this.jobs = await NodeJobs.start(node, cluster, place)
  }

  private async openStore(store: NodeConfig['services']['store'], directory: string): Promise<void> {
    if (store === null) return
    const { node } = this
    if ('url' in store) {
      const { EtcdStoreServer } = await import('../service/etcd-client/store-server.ts')
      this.store = await EtcdStoreServer.start(node, store)
      return
    }
    const { StoreServer } = await import('../dist/store/server.ts')
    const { replicated, electionMs, ...rest } = store
    const place = { ...rest, name: store.name ?? node.name, directory: resolve(directory, store.directory) }
    const address = ownAddress(node) ?? '127.0.0.1'
    const member = { address, electionMs }
    const more = replicated === true ? { replicated: member } : {}
    const kept = await StoreServer.start(node, { ...place, ...more, disk: node.disk })
    this.store = kept
    const { etcd: config } = node.config.services
    if (config === null) return
    const { startEtcd } = await import('./etcd.ts')
    this.etcd = await startEtcd(node, kept, { name: place.name, address, config, electionMs })
  }

  /** The store listens on its port a second time: by now that leads to the kernel's sockets. */
  async listenAgain(): Promise<void> {
    const { store } = this.node.config.services
    if (store !== null) await (this.store as StoreServer).listen(store.port)
  }

  private async openFiles(directory: string): Promise<void> {
    const { nfs } = this.node.config.services
    if (nfs === null) return
    const { NodeFiles } = await import('./node-nfs.ts')
    this.nfs = await NodeFiles.start(this.node, nfs, directory)
  }

  private async openWitness(witness: NodeConfig['services']['witness'], directory: string): Promise<void> {
    if (witness === null) return
    const { WitnessServer } = await import('../dist/device/server.ts')
    const place = { ...witness, directory: resolve(directory, witness.directory) }
    this.witness = await WitnessServer.start(this.node, { ...place, disk: this.node.disk })
  }

  private async joinElections(config: NodeConfig['services']['election'], directory: string): Promise<void> {
    if (config === null) return
    const { node } = this
    const { ElectionServer } = await import('../dist/election/server.ts')
    const { name = node.name, nominates = name, directory: own = `${name}.election`, ...more } = config
    const nominee = nominates === false ? null : nominates
    const place = { name, nominee, directory: resolve(directory, own), disk: node.disk }
    this.elector = await ElectionServer.start(node, { ...more, ...place })
  }

  /** Ends all in order. A disk that fails at the end keeps nothing else open: what was acknowledged is durable already. */
  async close(): Promise<void> {
    this.endAnswers()
    await this.jobs?.close()
    await this.nfs?.close()
    await this.programs?.close()
    // The store of its cluster, of its names or of its farm may be this node's own.
    await this.front?.close()
    await this.naming?.close()
    await this.cluster?.close()
    await this.mapreduce?.close()
    for (const [name, service] of [
      ['store', this.store],
      ['election', this.elector],
    ] as const)
      try {
        await service?.close()
      } catch (error) {
        this.node.runtime.event('error', `${name}.ended`, (error as Error).message)
      }
  }

  /** Ends them as a killed process does: what they owe is lost. */
  abandon(): void {
    this.endAnswers()
    void this.nfs?.close()
    for (const service of [this.store, this.elector, this.jobs, this.programs]) service?.abandon()
  }

  private endAnswers(): void {
    void this.witness?.close()
    this.etcd?.close()
    this.dns?.close()
  }
}
