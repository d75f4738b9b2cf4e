// Made from witness.x by putnext rpcgen. Edits are lost when it runs again.
import type { RpcProcedure } from '../../rpc/stub-types.ts'
import { answerXdr, askXdr } from './witness-codecs.ts'
import type { Answer, Ask } from './witness-types.ts'

export const WITNESS = 544239108
export const WITNESS_V1 = 1

/** Version 1 of WITNESS. */
export const witnessV1Procedures = {
  ask: {
    name: 'ASK',
    program: 544239108,
    version: 1,
    procedure: 1,
    isIdempotent: true,
    argument: askXdr,
    result: answerXdr,
  } satisfies RpcProcedure<Ask, Answer>,
}
