// Made from bank.x by putnext rpcgen. Edits are lost when it runs again.
import type { RpcProcedure } from 'putnext/rpc'
import { xdrInt, xdrVoid } from 'putnext/xdr'
import { accountXdr } from './bank-codecs.ts'
import type { Account } from './bank-types.ts'

export const BANK = 536871681
export const BANK_V1 = 1
export const ACCOUNT = 536871682
export const ACCOUNT_V1 = 1

/** Version 1 of BANK. */
export const bankV1Procedures = {
  /** Opens an account. */
  open: {
    name: 'OPEN',
    program: 536871681,
    version: 1,
    procedure: 1,
    isIdempotent: false,
    argument: xdrVoid,
    result: accountXdr,
  } satisfies RpcProcedure<void, Account>,
}

/** Version 1 of ACCOUNT. */
export const accountV1Procedures = {
  /** Returns the balance. */
  deposit: {
    name: 'DEPOSIT',
    program: 536871682,
    version: 1,
    procedure: 1,
    isIdempotent: false,
    argument: xdrInt,
    result: xdrInt,
  } satisfies RpcProcedure<number, number>,
  balance: {
    name: 'BALANCE',
    program: 536871682,
    version: 1,
    procedure: 2,
    isIdempotent: true,
    argument: xdrVoid,
    result: xdrInt,
  } satisfies RpcProcedure<void, number>,
}
