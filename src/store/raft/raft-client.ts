// Made from raft.x by putnext rpcgen. Edits are lost when it runs again.
import type { RpcCaller, RpcCallOptions } from '../../rpc/stub-types.ts'
import { raftV1Procedures } from './raft-procedures.ts'
import type { Heard, Piece, Said, Say } from './raft-types.ts'

/** Calls version 1 of RAFT: each method is a procedure on the other side. */
export class RaftV1Client {
  readonly #caller: RpcCaller

  constructor(caller: RpcCaller) {
    this.#caller = caller
  }

  say(argument: Say, options?: RpcCallOptions): Promise<Said> {
    return this.#caller.call(raftV1Procedures.say, argument, options)
  }

  piece(argument: Piece, options?: RpcCallOptions): Promise<Heard> {
    return this.#caller.call(raftV1Procedures.piece, argument, options)
  }

  /** of commands, which this member knows */
  level(options?: RpcCallOptions): Promise<number> {
    return this.#caller.call(raftV1Procedures.level, undefined, options)
  }
}
