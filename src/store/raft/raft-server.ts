// Made from raft.x by putnext rpcgen. Edits are lost when it runs again.
import { type Awaitable, type RpcContext, type RpcService, rpcHandler } from '../../rpc/stub-types.ts'
import { raftV1Procedures } from './raft-procedures.ts'
import type { Heard, Piece, Said, Say } from './raft-types.ts'

/** What a server of version 1 of RAFT implements. */
export interface RaftV1Service {
  say(argument: Say, context: RpcContext): Awaitable<Said>
  piece(argument: Piece, context: RpcContext): Awaitable<Heard>
  /** of commands, which this member knows */
  level(context: RpcContext): Awaitable<number>
}

/** The dispatch table of version 1 of RAFT, to be registered with a server. */
export function raftV1Service(service: RaftV1Service): RpcService {
  return {
    name: 'RAFT',
    program: 544239106,
    version: 1,
    handlers: [
      rpcHandler(raftV1Procedures.say, (argument, context) => service.say(argument, context)),
      rpcHandler(raftV1Procedures.piece, (argument, context) => service.piece(argument, context)),
      rpcHandler(raftV1Procedures.level, (_argument, context) => service.level(context)),
    ],
  }
}
