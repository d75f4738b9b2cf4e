// Made from nlm.x by putnext rpcgen. Edits are lost when it runs again.
import { type Awaitable, type RpcContext, type RpcService, rpcHandler } from '../../rpc/stub-types.ts'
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

/** What a server of version 4 of NLM_PROGRAM implements. */
export interface NlmV4Service {
  test(argument: TestArgs, context: RpcContext): Awaitable<TestResult>
  lock(argument: LockArgs, context: RpcContext): Awaitable<LockResult>
  cancel(argument: CancelArgs, context: RpcContext): Awaitable<LockResult>
  unlock(argument: UnlockArgs, context: RpcContext): Awaitable<LockResult>
  /** From the server to a client that waits. */
  granted(argument: TestArgs, context: RpcContext): Awaitable<LockResult>
}

/** The dispatch table of version 4 of NLM_PROGRAM, to be registered with a server. */
export function nlmV4Service(service: NlmV4Service): RpcService {
  return {
    name: 'NLM_PROGRAM',
    program: 100021,
    version: 4,
    handlers: [
      rpcHandler(nlmV4Procedures.test, (argument, context) => service.test(argument, context)),
      rpcHandler(nlmV4Procedures.lock, (argument, context) => service.lock(argument, context)),
      rpcHandler(nlmV4Procedures.cancel, (argument, context) => service.cancel(argument, context)),
      rpcHandler(nlmV4Procedures.unlock, (argument, context) => service.unlock(argument, context)),
      rpcHandler(nlmV4Procedures.granted, (argument, context) => service.granted(argument, context)),
    ],
  }
}

/** What a server of version 1 of STATUS_PROGRAM implements. */
export interface StatusV1Service {
  statusNotify(argument: Restart, context: RpcContext): Awaitable<void>
}

/** The dispatch table of version 1 of STATUS_PROGRAM, to be registered with a server. */
export function statusV1Service(service: StatusV1Service): RpcService {
  return {
    name: 'STATUS_PROGRAM',
    program: 100024,
    version: 1,
    handlers: [
      rpcHandler(statusV1Procedures.statusNotify, (argument, context) =>
        service.statusNotify(argument, context),
      ),
    ],
  }
}
