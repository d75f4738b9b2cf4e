/** Programs on the nodes of a simulated lab, which use its stores until they are asked to finish. */

import type { RecordedClient, Recorder } from '../../../../distributed/campaign/recorder.ts'
import type { SocketHost } from '../../../../distributed/rpc/index.ts'
import { StoreClient } from '../../../../distributed/store/client/client.ts'
import { Group } from '../../../../distributed/store/client/group.ts'
import type { MemberAddress } from '../../../../distributed/store/client/leader-link.ts'
import { connectStore } from '../../../../distributed/store/client/remote.ts'
import { StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import { delay } from '../../../../stack/base/delay.ts'
import type { Random } from '../../../../stack/base/prng.ts'
import { operationMark } from './operation-marks.ts'
import { type CampaignWorker, changeLists, count, readLists, Shared, useLease, useRegister } from './work.ts'

export interface CampaignStore {
  /** The store's name in the history. */
  readonly name: string
  /** Addresses of its members, if it is replicated. */
  readonly endpoints: readonly MemberAddress[]
  /** Whether the members still have to be joined into one store. */
  readonly isWaiting?: boolean
}

export interface ClientsOptions {
  readonly stores: readonly CampaignStore[]
  readonly recorder: Recorder
  readonly random: Random
  /** How long a change is tried before its client gives up, in ms. Default: {@link TIMEOUT_MS}. */
  readonly timeoutMs?: number
  /** Called with the index of each event of the history, after its mark. */
  readonly onHistory?: ((index: number) => void) | undefined
}

/** The clients and programs of one incarnation of a node. */
export interface NodeClients {
  /** By the store's name. Each resolves when it has connected. */
  readonly stores: ReadonlyMap<string, Promise<StoreClient>>
  /** Resolves when the programs have ended their last operations. */
  readonly ended: Promise<unknown>
}

/** Short, so that calls end during an outage. */
export const TIMEOUT_MS = 1_000

/** Average pause between a program's operations, in ms. */
const PAUSE_MS = 20

function ignoreAlreadyBootstrapped(error: unknown): void {
  if (!(error instanceof StoreRefusal && error.reason === 'founded-before')) throw error
}

type Work = (worker: CampaignWorker) => Promise<void>

/** The work that each program of a node repeats. */
const PROGRAMS = [[useLease], [useLease], [useRegister], [changeLists], [useRegister, changeLists, count]]

export class Clients {
  private readonly options: ClientsOptions
  private readonly shared = new Shared()
  private readonly users = new Map<SocketHost, NodeClients>()
  private isOver = false
  /** Replicated stores that not all of their members have joined yet. */
  private readonly unbootstrapped: Set<CampaignStore>

  constructor(options: ClientsOptions) {
    this.options = options
    this.unbootstrapped = new Set(options.stores.filter(({ isWaiting }) => isWaiting === true))
  }

  /** Starts the client programs on a node; call it each time the node starts. The programs end with the node. */
  begin(node: SocketHost): NodeClients {
    for (const store of this.unbootstrapped) void this.bootstrap(node, store)
    const stores = new Map(this.options.stores.map(store => [store.name, this.connect(node, store)]))
    const ended = Promise.all(stores.values()).then(all =>
      Promise.all(PROGRAMS.map(work => this.run(this.worker(node, all), work))),
    )
    this.users.set(node, { stores, ended })
    return { stores, ended }
  }

  /** Whether all members have joined their store. */
  get isBootstrapped(): boolean {
    return this.unbootstrapped.size === 0
  }

  /** Joins several nodes into one store, retrying through any faults. */
  private async bootstrap(node: SocketHost, store: CampaignStore): Promise<void> {
    const [first, ...others] = store.endpoints as [MemberAddress, ...MemberAddress[]]
    while (this.unbootstrapped.has(store))
      try {
        const group = await Group.connect(node, first)
        await group.bootstrap().catch(ignoreAlreadyBootstrapped)
        for (const other of others) await group.add(other)
        group.close()
        this.unbootstrapped.delete(store)
      } catch {
        await delay(node.runtime, TIMEOUT_MS)
      }
  }

  private worker(node: SocketHost, stores: readonly StoreClient[]): CampaignWorker {
    const { recorder, random, onHistory } = this.options
    const client = (): RecordedClient =>
      recorder.client(event => {
        node.runtime.watcher?.mark(operationMark(event))
        onHistory?.(recorder.events.length - 1)
      })
    return { node, stores, random, recorder: { client }, client: client(), shared: this.shared }
  }

  private async connect(node: SocketHost, { name, endpoints }: CampaignStore): Promise<StoreClient> {
    const [{ address, port }, ...others] = endpoints as [MemberAddress, ...MemberAddress[]]
    const { timeoutMs = TIMEOUT_MS } = this.options
    const options = { address, port, others: others.map(other => other.address), timeoutMs }
    for (;;)
      try {
        const client = await connectStore(node, options)
        return new StoreClient(client.api, { ...client.place!, name })
      } catch {
        await delay(node.runtime, TIMEOUT_MS)
      }
  }

  private async run(worker: CampaignWorker, work: readonly Work[]): Promise<void> {
    const { random } = this.options
    while (!this.isOver) {
      await work[random.below(work.length)]!(worker).catch(() => {})
      await delay(worker.node.runtime, random.below(2 * PAUSE_MS + 1))
    }
  }

  /** Stops the programs from starting new operations. */
  stop(): void {
    this.isOver = true
  }

  /**
   * Waits for the last operations, then runs every kind of operation once more through each node's clients, retrying
   * until it succeeds.
   * @param nodes - the running nodes
   */
  async finish(nodes: readonly SocketHost[]): Promise<void> {
    const users = nodes.filter(node => this.users.has(node))
    await Promise.all(users.map(node => this.users.get(node)!.ended))
    for (const node of users) {
      const stores = await Promise.all(this.users.get(node)!.stores.values())
      for (const work of [readLists, count, useRegister])
        await this.retryUntilSuccess(work, this.worker(node, stores))
      for (const store of stores) await store.close()
    }
  }

  private async retryUntilSuccess(work: Work, worker: CampaignWorker): Promise<void> {
    for (;;)
      try {
        return await work(worker)
      } catch {
        await delay(worker.node.runtime, TIMEOUT_MS)
      }
  }
}
