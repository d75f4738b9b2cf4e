// Made from bank.x by putnext rpcgen. Edits are lost when it runs again.
import { type Awaitable, type RpcContext, type RpcService, rpcHandler } from 'putnext/rpc'
import { accountV1Procedures, bankV1Procedures } from './bank-procedures.ts'
import type { Account } from './bank-types.ts'

/** What a server of version 1 of BANK implements. */
export interface BankV1Service {
  /** Opens an account. */
  open(context: RpcContext): Awaitable<Account>
}

/** The dispatch table of version 1 of BANK, to be registered with a server. */
export function bankV1Service(service: BankV1Service): RpcService {
  return {
    name: 'BANK',
    program: 536871681,
    version: 1,
    handlers: [rpcHandler(bankV1Procedures.open, (_argument, context) => service.open(context))],
  }
}

/** What a server of version 1 of ACCOUNT implements. */
export interface AccountV1Service {
  /** Returns the balance. */
  deposit(argument: number, context: RpcContext): Awaitable<number>
  balance(context: RpcContext): Awaitable<number>
}

/** The dispatch table of version 1 of ACCOUNT, to be registered with a server. */
export function accountV1Service(service: AccountV1Service): RpcService {
  return {
    name: 'ACCOUNT',
    program: 536871682,
    version: 1,
    handlers: [
      rpcHandler(accountV1Procedures.deposit, (argument, context) => service.deposit(argument, context)),
      rpcHandler(accountV1Procedures.balance, (_argument, context) => service.balance(context)),
    ],
  }
}
