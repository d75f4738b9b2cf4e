// Made from election.x by putnext rpcgen. Edits are lost when it runs again.
import { type Awaitable, type RpcContext, type RpcService, rpcHandler } from '../../rpc/stub-types.ts'
import { electionV1Procedures } from './election-procedures.ts'
import type { Heard, Progress, Question, Vote } from './election-types.ts'

/** What a server of version 1 of ELECTION implements. */
export interface ElectionV1Service {
  say(argument: Vote, context: RpcContext): Awaitable<Heard>
  /** begins an election unless one is under way; its number */
  call(context: RpcContext): Awaitable<number>
  progress(argument: Question, context: RpcContext): Awaitable<Progress>
}

/** The dispatch table of version 1 of ELECTION, to be registered with a server. */
export function electionV1Service(service: ElectionV1Service): RpcService {
  return {
    name: 'ELECTION',
    program: 544239107,
    version: 1,
    handlers: [
      rpcHandler(electionV1Procedures.say, (argument, context) => service.say(argument, context)),
      rpcHandler(electionV1Procedures.call, (_argument, context) => service.call(context)),
      rpcHandler(electionV1Procedures.progress, (argument, context) => service.progress(argument, context)),
    ],
  }
}
