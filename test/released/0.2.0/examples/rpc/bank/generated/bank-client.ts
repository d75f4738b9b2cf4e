// Made from bank.x by putnext rpcgen. Edits are lost when it runs again.
import type { RpcCaller, RpcCallOptions } from 'putnext/rpc'
import { accountV1Procedures, bankV1Procedures } from './bank-procedures.ts'
import type { Account } from './bank-types.ts'

/** Calls version 1 of BANK: each method is a procedure on the other side. */
export class BankV1Client {
  readonly #caller: RpcCaller

  constructor(caller: RpcCaller) {
    this.#caller = caller
  }

  /** Opens an account. */
  open(options?: RpcCallOptions): Promise<Account> {
    return this.#caller.call(bankV1Procedures.open, undefined, options)
  }
}

/** Calls version 1 of ACCOUNT: each method is a procedure on the other side. */
export class AccountV1Client {
  readonly #caller: RpcCaller

  constructor(caller: RpcCaller) {
    this.#caller = caller
  }

  /** Returns the balance. */
  deposit(argument: number, options?: RpcCallOptions): Promise<number> {
    return this.#caller.call(accountV1Procedures.deposit, argument, options)
  }

  balance(options?: RpcCallOptions): Promise<number> {
    return this.#caller.call(accountV1Procedures.balance, undefined, options)
  }
}
