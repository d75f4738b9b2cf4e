/** The components of a store's state, and the parts in which a snapshot stores it. */
import { XdrBytes } from '../../rpc/xdr/bytes.ts'
import { LEASE_ENDS_LEVEL, LEVEL } from '../protocol/levels.ts'
import {
  type Answer,
  type Commit,
  type DecisionRecord,
  type DisplacedEntry,
  PartKind,
  type Prepare,
  type SavedAuth,
  type SavedHead,
  type SavedLease,
  type SavedOrder,
  type SavedPart,
  type SavedSettled,
  type SavepointOutcome,
  type SiteState,
  savedPartXdr,
  type Undo,
} from '../protocol/store-types.ts'
import { RECORD_BYTES, weightOf, weightOfResult } from '../protocol/weight.ts'
import { PART_BYTES } from './saved-values.ts'

export interface SavedState extends SavedHead {
  readonly predecessors: readonly bigint[]
  readonly leases: Iterable<SavedLease>
  readonly settled: Iterable<SavedSettled>
  readonly displaced: readonly DisplacedEntry[]
  readonly savepoints: readonly SavepointOutcome[]
  /** Encoded parts with all values, by key and oldest first. */
  readonly values: Iterable<Uint8Array>
  readonly orders: Iterable<SavedOrder>
  readonly prepared: readonly Prepare[]
  readonly committed: readonly Commit[]
  readonly decided: readonly DecisionRecord[]
  readonly sites: readonly SiteState[]
  readonly auth: SavedAuth
}

/**
 * Yields the encoded parts of a snapshot. The next part may overwrite the one before.
 * @param members - the members of the log; null if the log is not replicated
 * @param level - the command level that all members support
 */
export function* savedParts(
  saved: SavedState,
  members: Uint8Array | null,
  level: number = LEVEL,
): Generator<Uint8Array> {
  const xdr = new XdrBytes()
  for (const part of beforeValues(saved, members)) yield xdr.encode(savedPartXdr, part)
  if (level >= LEASE_ENDS_LEVEL) for (const part of leaseEnds(saved)) yield xdr.encode(savedPartXdr, part)
  yield* saved.values
  for (const part of afterValues(saved)) yield xdr.encode(savedPartXdr, part)
}

function* beforeValues(saved: SavedState, members: Uint8Array | null): Generator<SavedPart> {
  const { cluster, revision, compacted, predecessors } = saved
  yield { kind: PartKind.HEAD, head: { cluster, revision, compacted } }
  if (members !== null) yield { kind: PartKind.MEMBERS, members }
  if (predecessors.length > 0) yield { kind: PartKind.SAVED_PREDECESSORS, predecessors }
  // Older versions can still read the snapshot of a store that never had users.
  if (saved.auth.revision > 0n) yield { kind: PartKind.SAVED_AUTH, auth: saved.auth }
  for (const leases of batches(splitLeases(saved.leases), weightOfLease))
    yield { kind: PartKind.LEASES, leases }
  for (const settled of batches(saved.settled, () => RECORD_BYTES)) yield { kind: PartKind.SETTLED, settled }
}

/** Without these parts, a member still finds the displaced entries whose change is not compacted, as it loads values. */
function* leaseEnds(saved: SavedState): Generator<SavedPart> {
  for (const displaced of batches(saved.displaced, ({ key }) => RECORD_BYTES + key.length))
    yield { kind: PartKind.SAVED_DISPLACED, displaced }
  for (const savepoints of batches(saved.savepoints, () => RECORD_BYTES))
    yield { kind: PartKind.SAVED_SAVEPOINTS, savepoints }
}

function* afterValues(saved: SavedState): Generator<SavedPart> {
  for (const orders of batches(saved.orders, ({ places: positions }) => RECORD_BYTES + 4 * positions.length))
    yield { kind: PartKind.ORDERS, orders }
  for (const prepared of saved.prepared) yield { kind: PartKind.SAVED_PREPARED, prepared: [prepared] }
  for (const committed of saved.committed) yield { kind: PartKind.SAVED_COMMITTED, committed: [committed] }
  for (const decided of batches(saved.decided, () => RECORD_BYTES))
    yield { kind: PartKind.SAVED_DECIDED, decided }
  for (const site of saved.sites) yield { kind: PartKind.SAVED_SITES, sites: [site] }
}

/** Splits a lease with many undo entries or cached replies into several chunks. */
function* splitLeases(leases: Iterable<SavedLease>): Generator<SavedLease> {
  for (const lease of leases) {
    const { grant, undo, answers } = lease
    if (undo.length + answers.length <= 1) yield lease
    else {
      for (const some of batches(undo, weightOfUndo)) yield { grant, undo: some, answers: [] }
      for (const some of batches(answers, weightOfReply)) yield { grant, undo: [], answers: some }
    }
  }
}

const weightOfUndo = ({ key, before }: Undo): number =>
  RECORD_BYTES + key.length + (before === null ? 0 : weightOf(before))
const weightOfReply = ({ done }: Answer): number => RECORD_BYTES + weightOfResult(done.result)

function weightOfLease({ undo, answers }: SavedLease): number {
  let bytes = RECORD_BYTES
  for (const one of undo) bytes += weightOfUndo(one)
  for (const one of answers) bytes += weightOfReply(one)
  return bytes
}

function* batches<T>(items: Iterable<T>, bytesOf: (item: T) => number): Generator<T[]> {
  let [portion, bytes]: [T[], number] = [[], 0]
  for (const item of items) {
    portion.push(item)
    bytes += bytesOf(item)
    if (bytes < PART_BYTES) continue
    yield portion
    ;[portion, bytes] = [[], 0]
  }
  if (portion.length > 0) yield portion
}
