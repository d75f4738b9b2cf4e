// Made from nlm.x by putnext rpcgen. Edits are lost when it runs again.
import type { RpcProcedure } from '../../rpc/stub-types.ts'
import { xdrVoid } from '../../rpc/xdr/index.ts'
import {
  cancelArgsXdr,
  lockArgsXdr,
  lockResultXdr,
  restartXdr,
  testArgsXdr,
  testResultXdr,
  unlockArgsXdr,
} from './nlm-codecs.ts'
import type {
  CancelArgs,
  LockArgs,
  LockResult,
  Restart,
  TestArgs,
  TestResult,
  UnlockArgs,
} from './nlm-types.ts'

export const NLM_PROGRAM = 100021
export const NLM_V4 = 4
export const STATUS_PROGRAM = 100024
export const STATUS_V1 = 1

/** Version 4 of NLM_PROGRAM. */
export const nlmV4Procedures = {
  test: {
    name: 'NLM_TEST',
    program: 100021,
    version: 4,
    procedure: 1,
    isIdempotent: true,
    argument: testArgsXdr,
    result: testResultXdr,
  } satisfies RpcProcedure<TestArgs, TestResult>,
  lock: {
    name: 'NLM_LOCK',
    program: 100021,
    version: 4,
    procedure: 2,
    isIdempotent: false,
    argument: lockArgsXdr,
    result: lockResultXdr,
  } satisfies RpcProcedure<LockArgs, LockResult>,
  cancel: {
    name: 'NLM_CANCEL',
    program: 100021,
    version: 4,
    procedure: 3,
    isIdempotent: false,
    argument: cancelArgsXdr,
    result: lockResultXdr,
  } satisfies RpcProcedure<CancelArgs, LockResult>,
  unlock: {
    name: 'NLM_UNLOCK',
    program: 100021,
    version: 4,
    procedure: 4,
    isIdempotent: false,
    argument: unlockArgsXdr,
    result: lockResultXdr,
  } satisfies RpcProcedure<UnlockArgs, LockResult>,
  /** From the server to a client that waits. */
  granted: {
    name: 'NLM_GRANTED',
    program: 100021,
    version: 4,
    procedure: 5,
    isIdempotent: false,
    argument: testArgsXdr,
    result: lockResultXdr,
  } satisfies RpcProcedure<TestArgs, LockResult>,
}

/** Version 1 of STATUS_PROGRAM. */
export const statusV1Procedures = {
  statusNotify: {
    name: 'STATUS_NOTIFY',
    program: 100024,
    version: 1,
    procedure: 6,
    isIdempotent: true,
    argument: restartXdr,
    result: xdrVoid,
  } satisfies RpcProcedure<Restart, void>,
}
