/** A proxy for an object on another node. Generated clients call through it. */

import type { RpcClient } from '../../../../distributed/rpc/client/client.ts'
import { RpcError } from '../../../../distributed/rpc/outcome.ts'
import type { RpcCaller, RpcCallOptions, RpcProcedure } from '../../../../distributed/rpc/stub-types.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { invocationOf } from './invoke.ts'
import type { Key } from './objects-types.ts'

export const goneError = (reason: string): StackError =>
  new StackError('ERR_NOT_FOUND', `the object is gone: ${reason}`, {
    hint: 'ask the source of the reference for another one',
  })

/** A proxy that sends RPC calls to an object in another program. `Objects.get` returns one. */
export class RemoteObject implements RpcCaller {
  /** The reference to pass on. The receiver must `get` it before this proxy is released. */
  readonly reference: Uint8Array
  /** @internal */
  readonly key: Key
  private readonly client: RpcClient
  private readonly unlock: (object: RemoteObject) => Promise<void>
  private readonly controller = new AbortController()
  private readonly invocations = new Map<object, RpcProcedure<unknown, unknown>>()

  /** @internal */
  constructor(
    reference: Uint8Array,
    key: Key,
    client: RpcClient,
    release: (object: RemoteObject) => Promise<void>,
  ) {
    this.reference = reference
    this.key = key
    this.client = client
    this.unlock = release
  }

  /**
   * Aborted when the object is released or gone. It counts as gone once its node has not answered for three times that
   * node's `ttlMs`: 30 seconds by default.
   */
  get signal(): AbortSignal {
    return this.controller.signal
  }

  /**
   * Calls a procedure on the remote object.
   * @throws StackError `ERR_NOT_FOUND` the object is gone; RpcError as any call
   */
  call<A, R>(procedure: RpcProcedure<A, R>, argument: A, options?: RpcCallOptions): Promise<R> {
    if (this.signal.aborted) return Promise.reject(this.signal.reason)
    let invocation = this.invocations.get(procedure) as RpcProcedure<A, R> | undefined
    if (invocation === undefined) {
      invocation = invocationOf(this.key, procedure)
      this.invocations.set(procedure, invocation as unknown as RpcProcedure<unknown, unknown>)
    }
    return this.client.call(invocation, argument, options).catch(this.failed)
  }

  private readonly failed = (error: unknown): never => {
    if (!(error instanceof RpcError && error.status === 'PROG_UNAVAIL')) throw error
    this.end('no program held it in time, or its program has ended')
    throw this.signal.reason
  }

  /** Aborts the proxy, so that further calls fail. @internal */
  end(reason: string): void {
    this.controller.abort(goneError(reason))
  }

  /**
   * Releases the object. Once it has no holder, its `onGone` is called, but no earlier than `ttlMs` after its export.
   * Releasing twice is harmless, and so is a node that does not answer.
   */
  async release(): Promise<void> {
    if (this.signal.aborted) return
    this.end('it was released here')
    await this.unlock(this)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release()
  }
}
