// Made from nlm.x by putnext rpcgen. Edits are lost when it runs again.
import type { RpcCaller, RpcCallOptions } from '../../rpc/stub-types.ts'
import { nlmV4Procedures, statusV1Procedures } from './nlm-procedures.ts'
import type {
  CancelArgs,
  LockArgs,
  LockResult,
  Restart,
  TestArgs,
  TestResult,
  UnlockArgs,
} from './nlm-types.ts'

/** Calls version 4 of NLM_PROGRAM: each method is a procedure on the other side. */
export class NlmV4Client {
  readonly #caller: RpcCaller

  constructor(caller: RpcCaller) {
    this.#caller = caller
  }

  test(argument: TestArgs, options?: RpcCallOptions): Promise<TestResult> {
    return this.#caller.call(nlmV4Procedures.test, argument, options)
  }

  lock(argument: LockArgs, options?: RpcCallOptions): Promise<LockResult> {
    return this.#caller.call(nlmV4Procedures.lock, argument, options)
  }

  cancel(argument: CancelArgs, options?: RpcCallOptions): Promise<LockResult> {
    return this.#caller.call(nlmV4Procedures.cancel, argument, options)
  }

  unlock(argument: UnlockArgs, options?: RpcCallOptions): Promise<LockResult> {
    return this.#caller.call(nlmV4Procedures.unlock, argument, options)
  }

  /** From the server to a client that waits. */
  granted(argument: TestArgs, options?: RpcCallOptions): Promise<LockResult> {
    return this.#caller.call(nlmV4Procedures.granted, argument, options)
  }
}

/** Calls version 1 of STATUS_PROGRAM: each method is a procedure on the other side. */
export class StatusV1Client {
  readonly #caller: RpcCaller

  constructor(caller: RpcCaller) {
    this.#caller = caller
  }

  statusNotify(argument: Restart, options?: RpcCallOptions): Promise<void> {
    return this.#caller.call(statusV1Procedures.statusNotify, argument, options)
  }
}
