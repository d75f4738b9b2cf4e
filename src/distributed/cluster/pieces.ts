/** Adds pieces of work to a cluster's store, and removes them. */
import { StackError } from '../../stack/base/errors.ts'
import type { XdrBytes } from '../rpc/xdr/bytes.ts'
import type { StoreClient } from '../store/client/client.ts'
import { asMayHaveRun } from '../store/client/unanswered.ts'
import { FULL_RANGE } from '../store/protocol/requests.ts'
import { type Operation, OperationKind } from '../store/protocol/store-types.ts'
import { type PieceAssignment, pieceAssignmentXdr } from './member-types.ts'
import { doIf, ifUnchanged, put } from './steps.ts'

/** Maximum attempts to add pieces that others are changing. */
const ATTEMPTS_MAX = 10
const UNOWNED: PieceAssignment = { owner: 0n, number: 0n, next: 0n, isOver: false }

/** A piece to write, if its key still has this revision. */
interface Addition {
  readonly key: string
  readonly revision: bigint
  readonly piece: PieceAssignment
}

/** Creates the missing pieces, and cancels the removal of those whose owners are still stopping. */
export async function addPieces(store: StoreClient, xdr: XdrBytes, keys: readonly string[]): Promise<void> {
  const fresh = keys.map(key => ({ key, revision: 0n, piece: UNOWNED }))
  let left = await write(store, xdr, fresh)
  try {
    for (let attempt = 1; left.length > 0; attempt++) {
      if (attempt > ATTEMPTS_MAX)
        throw new StackError('ERR_CONFLICT', `${left[0]} changes all the time`, { hint: 'add it again' })
      left = await write(store, xdr, await pendingAdditions(store, xdr, left))
    }
  } catch (error) {
    throw asMayHaveRun(error)
  }
}

/** @returns the keys that had another revision */
async function write(store: StoreClient, xdr: XdrBytes, additions: readonly Addition[]): Promise<string[]> {
  if (additions.length === 0) return []
  const operations = additions.map(({ key, revision, piece }) =>
    ifUnchanged(key, revision, put(key, xdr.encode(pieceAssignmentXdr, piece))),
  )
  const { result } = await doIf(store, [], operations)
  return result.results.flatMap((done, at) =>
    done.kind === OperationKind.TXN && done.txn.succeeded ? [] : [additions[at]!.key],
  )
}

async function pendingAdditions(
  store: StoreClient,
  xdr: XdrBytes,
  keys: readonly string[],
): Promise<Addition[]> {
  const reads = keys.map((key): Operation => ({ kind: OperationKind.RANGE, range: { ...FULL_RANGE, key } }))
  const { result } = await doIf(store, [], reads)
  return result.results.flatMap((read, at) => {
    const key = keys[at]!
    const found = read.kind === OperationKind.RANGE ? read.range.values[0] : undefined
    if (found === undefined) return [{ key, revision: 0n, piece: UNOWNED }]
    const piece = xdr.decode(pieceAssignmentXdr, found.value)
    return piece.isOver ? [{ key, revision: found.modRevision, piece: { ...piece, isOver: false } }] : []
  })
}

/** Marks pieces as over. Their owners stop, and then delete them. */
export function removePieces(store: StoreClient, xdr: XdrBytes, keys: readonly string[]): Promise<void> {
  return store.transact(async txn => {
    for (const key of keys) {
      const value = await txn.get(key)
      if (value !== null)
        txn.put(
          key,
          xdr.encode(pieceAssignmentXdr, { ...xdr.decode(pieceAssignmentXdr, value), isOver: true }),
        )
    }
  })
}
