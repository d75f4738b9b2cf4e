// Made from election.x by putnext rpcgen. Edits are lost when it runs again.
import type { RpcProcedure } from '../../rpc/stub-types.ts'
import { xdrUint, xdrVoid } from '../../rpc/xdr/index.ts'
import { heardXdr, progressXdr, questionXdr, voteXdr } from './election-codecs.ts'
import type { Heard, Progress, Question, Vote } from './election-types.ts'

export const ELECTION = 544239107
export const ELECTION_V1 = 1

/** Version 1 of ELECTION. */
export const electionV1Procedures = {
  say: {
    name: 'ELECTION_SAY',
    program: 544239107,
    version: 1,
    procedure: 1,
    isIdempotent: true,
    argument: voteXdr,
    result: heardXdr,
  } satisfies RpcProcedure<Vote, Heard>,
  /** begins an election unless one is under way; its number */
  call: {
    name: 'ELECTION_CALL',
    program: 544239107,
    version: 1,
    procedure: 2,
    isIdempotent: false,
    argument: xdrVoid,
    result: xdrUint,
  } satisfies RpcProcedure<void, number>,
  progress: {
    name: 'ELECTION_PROGRESS',
    program: 544239107,
    version: 1,
    procedure: 3,
    isIdempotent: true,
    argument: questionXdr,
    result: progressXdr,
  } satisfies RpcProcedure<Question, Progress>,
}
