// Made from election.x by putnext rpcgen. Edits are lost when it runs again.
import type { RpcCaller, RpcCallOptions } from '../../rpc/stub-types.ts'
import { electionV1Procedures } from './election-procedures.ts'
import type { Heard, Progress, Question, Vote } from './election-types.ts'

/** Calls version 1 of ELECTION: each method is a procedure on the other side. */
export class ElectionV1Client {
  readonly #caller: RpcCaller

  constructor(caller: RpcCaller) {
    this.#caller = caller
  }

  say(argument: Vote, options?: RpcCallOptions): Promise<Heard> {
    return this.#caller.call(electionV1Procedures.say, argument, options)
  }

  /** begins an election unless one is under way; its number */
  call(options?: RpcCallOptions): Promise<number> {
    return this.#caller.call(electionV1Procedures.call, undefined, options)
  }

  progress(argument: Question, options?: RpcCallOptions): Promise<Progress> {
    return this.#caller.call(electionV1Procedures.progress, argument, options)
  }
}
