// Made from witness.x by putnext rpcgen. Edits are lost when it runs again.
import type { RpcCaller, RpcCallOptions } from '../../rpc/stub-types.ts'
import { witnessV1Procedures } from './witness-procedures.ts'
import type { Answer, Ask } from './witness-types.ts'

/** Calls version 1 of WITNESS: each method is a procedure on the other side. */
export class WitnessV1Client {
  readonly #caller: RpcCaller

  constructor(caller: RpcCaller) {
    this.#caller = caller
  }

  ask(argument: Ask, options?: RpcCallOptions): Promise<Answer> {
    return this.#caller.call(witnessV1Procedures.ask, argument, options)
  }
}
