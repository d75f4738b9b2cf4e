// Made from raft.x by putnext rpcgen. Edits are lost when it runs again.
import type { RpcProcedure } from '../../rpc/stub-types.ts'
import { xdrUint, xdrVoid } from '../../rpc/xdr/index.ts'
import { heardXdr, pieceXdr, saidXdr, sayXdr } from './raft-codecs.ts'
import type { Heard, Piece, Said, Say } from './raft-types.ts'

export const RAFT = 544239106
export const RAFT_V1 = 1

/** Version 1 of RAFT. */
export const raftV1Procedures = {
  say: {
    name: 'RAFT_SAY',
    program: 544239106,
    version: 1,
    procedure: 1,
    isIdempotent: true,
    argument: sayXdr,
    result: saidXdr,
  } satisfies RpcProcedure<Say, Said>,
  piece: {
    name: 'RAFT_PIECE',
    program: 544239106,
    version: 1,
    procedure: 2,
    isIdempotent: true,
    argument: pieceXdr,
    result: heardXdr,
  } satisfies RpcProcedure<Piece, Heard>,
  /** of commands, which this member knows */
  level: {
    name: 'RAFT_LEVEL',
    program: 544239106,
    version: 1,
    procedure: 3,
    isIdempotent: true,
    argument: xdrVoid,
    result: xdrUint,
  } satisfies RpcProcedure<void, number>,
}
