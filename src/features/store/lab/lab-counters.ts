/**
 * Programs in a simulated lab that count in a store, as if issuing tickets: no number may occur twice. Either the store
 * is replicated and a majority decides, or each node has its own store and the programs copy the number from the first
 * responding store to the others.
 */

import { RpcClient } from '../../../distributed/rpc/client/client.ts'
import { StoreClient } from '../../../distributed/store/client/client.ts'
import { connectStore } from '../../../distributed/store/client/remote.ts'
import { STORE_PORT } from '../../../distributed/store/protocol/port.ts'
import { StoreV1Client } from '../../../distributed/store/protocol/store-types.ts'
import {
  markProgram,
  runSimProgram,
  type SimProgram,
  type SimProgramContext,
} from '../../../lab/player/player.ts'
import { delay } from '../../../stack/base/delay.ts'
import type { SocketHost } from '../../../stack/socket/host.ts'

const KEY = 'count'

/** How a program gets its next number. */
interface CounterStrategy {
  next(): Promise<number>
  close(): Promise<void>
}

/** A replicated store, whose leader answers. */
class OneStore implements CounterStrategy {
  private static readonly TIMEOUT_MS = 2_000
  private readonly node: SocketHost
  private readonly addresses: readonly string[]
  private store: StoreClient | null = null

  constructor(node: SocketHost, addresses: readonly string[]) {
    this.node = node
    this.addresses = addresses
  }

  async next(): Promise<number> {
    const [address, ...others] = this.addresses as [string, ...string[]]
    const endpoint = { address, others, timeoutMs: OneStore.TIMEOUT_MS }
    this.store ??= await connectStore(this.node, endpoint)
    return increment(this.store)
  }

  async close(): Promise<void> {
    await this.store?.close()
  }
}

/** One store per node, with the number copied between them, as in systems that treat an unresponsive node as dead. */
class CopiedStores implements CounterStrategy {
  private static readonly TIMEOUT_MS = 300
  private readonly node: SocketHost
  private readonly addresses: readonly string[]

  constructor(node: SocketHost, addresses: readonly string[]) {
    this.node = node
    this.addresses = addresses
  }

  async next(): Promise<number> {
    for (const [at, address] of this.addresses.entries()) {
      const number = await this.at(address, increment)
      if (number === null) continue
      const copy = async (store: StoreClient): Promise<unknown> => store.put(KEY, `${number}`)
      for (const other of this.addresses.slice(at + 1)) await this.at(other, copy)
      return number
    }
    throw new Error('no store answers')
  }

  /** @returns null if the store does not answer */
  private async at<T>(address: string, action: (store: StoreClient) => Promise<T>): Promise<T | null> {
    let rpc: RpcClient | null = null
    try {
      const endpoint = { address, port: STORE_PORT, transport: 'tcp' as const }
      rpc = await RpcClient.connect(this.node, { ...endpoint, timeoutMs: CopiedStores.TIMEOUT_MS })
      return await action(new StoreClient(new StoreV1Client(rpc)))
    } catch {
      return null
    } finally {
      rpc?.close()
    }
  }

  async close(): Promise<void> {}
}

function increment(store: StoreClient): Promise<number> {
  return store.transact(async txn => {
    const before = await txn.get(KEY)
    const number = 1 + (before === null ? 0 : Number(new TextDecoder().decode(before)))
    txn.put(KEY, `${number}`)
    return number
  })
}

export interface CounterContext extends SimProgramContext {
  /** Addresses of the nodes that share the store, or that have a store each. */
  readonly addresses: readonly string[]
  readonly isShared: boolean
  readonly everyMs: number
  readonly log: (text: string) => void
}

export class Counter implements SimProgram {
  readonly numbers: number[] = []
  private readonly context: CounterContext
  private strategy: CounterStrategy | null = null
  private isWaiting = false
  isFinished = false

  constructor(context: CounterContext) {
    this.context = context
  }

  run(): Promise<void> {
    return runSimProgram(this.context, this)
  }

  async live(node: SocketHost): Promise<void> {
    const { addresses, isShared, everyMs } = this.context
    const strategy = isShared ? new OneStore(node, addresses) : new CopiedStores(node, addresses)
    this.strategy = strategy
    for (; !this.isFinished; await delay(node.runtime, everyMs)) await this.count(strategy)
  }

  private async count(strategy: CounterStrategy): Promise<void> {
    try {
      const number = await strategy.next()
      this.numbers.push(number)
      this.isWaiting = false
      this.report(`counts ${number}`)
    } catch (error) {
      if (!this.isWaiting && !this.isFinished) this.report(`has to wait: ${(error as Error).message}`)
      this.isWaiting = true
    }
  }

  private report(text: string): void {
    const { lab, from, log } = this.context
    log(`${from} ${text}`)
    markProgram(lab, from, text, KEY)
  }

  async end(): Promise<void> {
    this.isFinished = true
    await this.strategy?.close()
  }
}
