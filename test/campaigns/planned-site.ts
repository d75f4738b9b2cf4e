/**
 * The fleet of the campaign of planned operations, in virtual time: a store, a centre, three workers, and a node with
 * the other services. Programs and threads cannot run there, so imitations take the place of those alone.
 */
import type { Member } from '../../src/distributed/cluster/member.ts'
import type { StoreClient } from '../../src/distributed/store/client/client.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import type { Node } from '../../src/entry/node.ts'
import type { World } from '../../src/entry/sim.ts'
import { jobs } from '../../src/features/cluster/service/jobs/declaration.ts'
import { JobNode, type TaskRunner } from '../../src/features/cluster/service/jobs/job-node.ts'
import { mapreduce } from '../../src/features/cluster/service/mapreduce/declaration.ts'
import { MapReduceService } from '../../src/features/cluster/service/mapreduce/service.ts'
import type { TaskBackend } from '../../src/features/cluster/service/mapreduce/task-backend.ts'
import { member } from '../../src/features/cluster/service/member/declaration.ts'
import { programs } from '../../src/features/cluster/service/moving/declaration.ts'
import type { ServiceModule } from '../../src/features/cluster/service/moving/service.ts'
import type { RunningService, ServiceContext } from '../../src/node/services/declaration.ts'
import { CentreSite } from '../support/centre.ts'

export const CLUSTER = 'shop'
export const WORKERS = ['n1', 'n2', 'n3']
export const SUNDRY = 'n4'
/** Longest time for anything that must succeed, in ms. */
const PATIENCE_MS = 120_000
const STORE = '10.0.0.2'

const OF_WORKERS = {
  ...{ member: { heartbeatMs: 800 }, names: true, dns: true, mapreduce: { tasks: 2 } },
  ...{ jobs: { directory: '/jobs', cpus: 2 }, programs: { tickets: 'tickets.mjs' } },
}
const OF_SUNDRY = {
  ...{ echo: true, discard: true, chargen: true, iperf: true, metrics: true, rpcbind: true, etcd: true },
  ...{ store: { directory: '/own' }, witness: { directory: '/witness' } },
  election: { members: { [SUNDRY]: '10.0.1.14' }, directory: '/election', patienceMs: 10_000 },
}

/** The users' code that the workers run. */
export interface Imitations {
  runner(context: ServiceContext): TaskRunner
  workplace(context: ServiceContext): TaskBackend
  readonly tickets: ServiceModule
}

export class PlannedSite {
  /** The workers whose disks are full. */
  readonly full = new Set<string>()
  /** The running `jobs` of each worker. */
  readonly jobNodes = new Map<string, JobNode>()
  centre!: CentreSite
  /** The operator's client of the store. */
  store!: StoreClient
  /** Time at which the store last came back, in ms; infinite while it is away. */
  storeBackMs = Number.NEGATIVE_INFINITY
  /** False once the background work is to end. */
  isBusy = true

  async open(seed: number): Promise<void> {
    const own = (name: string) => ({
      ...{ cluster: { name: CLUSTER, store: STORE }, arena: { size: '2MiB' } },
      services: name === SUNDRY ? OF_SUNDRY : OF_WORKERS,
    })
    this.centre = await CentreSite.open({ seed, nodes: 4, own })
    this.store = await this.wait('no store', connectStore(this.desk, { address: STORE }))
  }

  /** Changes the services' declarations. @returns a function that restores them */
  imitate({ runner, workplace, tickets }: Imitations): () => void {
    const real = [jobs.start, mapreduce.start, programs.start] as const
    jobs.start = ({ cpus, port }, context) => this.startJobs(context, runner(context), cpus, port)
    mapreduce.start = async ({ port }, context) => {
      const { member: own, store } = context.find(member)!.running
      const { host, name } = context
      const place = workplace(context)
      const service = await MapReduceService.start({
        host,
        member: own,
        store,
        cluster: CLUSTER,
        name,
        backend: place,
        port,
      })
      return { close: () => service.close() }
    }
    programs.start = (options, context) =>
      real[2](options, {
        ...context,
        importFile: async path => ({ path, exported: { default: tickets }, whereThrown: () => path }),
      })
    return () => ([jobs.start, mapreduce.start, programs.start] = real)
  }

  private startJobs(context: ServiceContext, runner: TaskRunner, cpus: number, port: number): RunningService {
    const { member: own, store } = context.find(member)!.running
    const offer = { address: context.address()!, addresses: [], port, cpus, memory: 0, submitters: [] }
    const time = context.host.runtime
    const node = new JobNode({ cluster: CLUSTER, member: own, store, time, runner, offer })
    this.jobNodes.set(context.name, node)
    return {
      health: () => node.fault,
      close: () => {
        this.jobNodes.delete(context.name)
        return node.close()
      },
    }
  }

  get world(): World {
    return this.centre.world
  }

  /** The node on which the operator and the callers work. */
  get desk(): Node {
    return this.world.node('core')
  }

  /** The members of the workers that run. */
  get members(): Member[] {
    return this.world.nodes.flatMap(node => node.member ?? [])
  }

  /** Whether a lease may have ended since `ms`, because the store was away. */
  hadOutage(ms: number): boolean {
    return this.storeBackMs > ms - 10_000
  }

  /** Repeats `act` in the background, with a pause of `pauseMs()` after each time. */
  async repeat(act: () => unknown, pauseMs: () => number): Promise<void> {
    for (; this.isBusy; await this.world.delay(pauseMs())) await act()
  }

  /** Lets time pass until `work` is done. @throws Error with `failure` if it fails, or takes too long */
  async wait<T>(failure: string, work: Promise<T>): Promise<T> {
    try {
      return await this.world.until(work, PATIENCE_MS)
    } catch (cause) {
      throw new Error(`${failure}: ${(cause as Error).message}`, { cause })
    }
  }

  /** Lets time pass until a condition holds. @throws Error with `failure` and the end of the log */
  async until(failure: string, condition: () => boolean): Promise<void> {
    await this.centre.until(condition, PATIENCE_MS).catch(cause => {
      throw new Error(`${failure}: ${cause.message}`, { cause })
    })
  }

  /** @throws Error if a node has leaked memory */
  async end(): Promise<void> {
    this.isBusy = false
    await this.world.until(this.store.close())
    for (const { name } of this.world.nodes.toReversed()) await this.world.stop(name)
    await this.centre.end()
  }
}
