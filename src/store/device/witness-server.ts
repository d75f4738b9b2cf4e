// Made from witness.x by putnext rpcgen. Edits are lost when it runs again.
import { type Awaitable, type RpcContext, type RpcService, rpcHandler } from '../../rpc/stub-types.ts'
import { witnessV1Procedures } from './witness-procedures.ts'
import type { Answer, Ask } from './witness-types.ts'

/** What a server of version 1 of WITNESS implements. */
export interface WitnessV1Service {
  ask(argument: Ask, context: RpcContext): Awaitable<Answer>
}

/** The dispatch table of version 1 of WITNESS, to be registered with a server. */
export function witnessV1Service(service: WitnessV1Service): RpcService {
  return {
    name: 'WITNESS',
    program: 544239108,
    version: 1,
    handlers: [rpcHandler(witnessV1Procedures.ask, (argument, context) => service.ask(argument, context))],
  }
}
