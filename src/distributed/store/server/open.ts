/** A store in a folder of this machine, for one program. */

import { createTimers } from '../../../stack/machine/deadline.ts'
import { HostMachine } from '../../../stack/machine/host.ts'
import type { Machine } from '../../../stack/machine/machine.ts'
import type { RpcCaller, RpcCallOptions, RpcContext, RpcProcedure } from '../../rpc/stub-types.ts'
import { XdrBytes } from '../../rpc/xdr/bytes.ts'
import { signalOptions } from '../client/abortable.ts'
import { batching } from '../client/change-batcher.ts'
import { StoreClient } from '../client/client.ts'
import { encodeChangeBatch } from '../protocol/change-batch.ts'
import { type ChangesRequest, StoreV1Client, storeV1Service } from '../protocol/store-types.ts'
import { StoreService } from './service.ts'
import { Store } from './store.ts'

/** Options of {@link openStore}. */
export interface OpenStoreOptions {
  /** Name of the store's owner. The store cannot be opened under another name. Default: `store`. */
  readonly name?: string
  /** The machine to run on. Default: this host. */
  readonly machine?: Machine
}

/**
 * Opens a store, or creates one if the folder has none. Closing it is optional: no acknowledged change is lost.
 * @throws StackError `ERR_BUSY` if another program has it open; `ERR_DAMAGED`; `ERR_BAD_CONFIG` if it has another
 * owner; `ERR_NOT_SUPPORTED` if a later version wrote it
 * @example
 * ```js
 * import { mkdtempSync, rmSync } from 'node:fs'
 * import { openStore } from 'putnext/store'
 *
 * const folder = mkdtempSync('/tmp/store-')
 * const store = await openStore(folder)
 * await store.put('stock/apples', '3')
 * await store.transact(async txn => {
 *   const apples = Number(new TextDecoder().decode(await txn.get('stock/apples')))
 *   txn.put('stock/apples', `${apples - 1}`)
 *   txn.put('sold/apples', '1')
 * })
 * for (const { key, value } of (await store.list('')).values) console.log(key, new TextDecoder().decode(value))
 * await store.close()
 * rmSync(folder, { recursive: true })
 * ```
 * Output:
 * ```text
 * sold/apples 1
 * stock/apples 2
 * ```
 */
export async function openStore(folder: string, options: OpenStoreOptions = {}): Promise<StoreClient> {
  const { name = 'store', machine = new HostMachine() } = options
  const { disk, identity: random } = machine.beginLife()
  const time = { clock: machine.clock, timers: createTimers(machine) }
  const store = await Store.open({ disk, folder, name, found: true, random, ...time })
  const caller = new LocalCaller(new StoreService(() => store, name, time), machine)
  const close = (): Promise<void> => {
    caller.end()
    return store.close()
  }
  const api = new StoreV1Client(caller)
  const txn = batching(
    change => api.txn(change),
    changes => api.changeAll(encodeChangeBatch(changes)),
  )
  const changes = (request: ChangesRequest) => api.changes(request, signalOptions(request))
  return new StoreClient(Object.assign(new StoreV1Client(caller), { txn, changes, close }))
}

/**
 * Copies arguments and results as a network would, so that neither the program nor its store can modify the other's
 * data.
 */
class LocalCaller implements RpcCaller {
  private readonly xdr = new XdrBytes()
  private readonly handlers
  private readonly context = {
    signal: new AbortController().signal,
    stepAside: () => {},
  } as unknown as RpcContext

  private readonly machine: Machine
  /** Number of pending calls. Like network calls, they keep the process alive until the store is closed. */
  private open = 0
  private isClosed = false
  private release: (() => void) | null = null

  constructor(service: StoreService, machine: Machine) {
    this.machine = machine
    const { handlers } = storeV1Service(service)
    this.handlers = new Map(handlers.map(handler => [handler.procedure.procedure, handler]))
  }

  async call<A, R>(
    { procedure, argument, result }: RpcProcedure<A, R>,
    value: A,
    options?: RpcCallOptions,
  ): Promise<R> {
    const context = options?.signal ? { ...this.context, signal: options.signal } : this.context
    const given = this.xdr.decode(argument, this.xdr.encode(argument, value))
    this.count(1)
    try {
      const reply = (await this.handlers.get(procedure)!.handle(given, context)) as R
      return this.xdr.decode(result, this.xdr.encode(result, reply))
    } finally {
      this.count(-1)
    }
  }

  end(): void {
    this.isClosed = true
    this.count(0)
  }

  private count(calls: number): void {
    this.open += calls
    const holds = this.open > 0 && !this.isClosed
    if (holds) this.release ??= this.machine.hold()
    else {
      this.release?.()
      this.release = null
    }
  }
}
