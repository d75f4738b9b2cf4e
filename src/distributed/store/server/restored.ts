/** The state of a store, as its files have it. */

import { StackError } from '../../../stack/base/errors.ts'
import type { Disk } from '../../../stack/machine/disk.ts'
import { XdrBytes } from '../../rpc/xdr/bytes.ts'
import { type Look, readRangeAsText } from '../client/pages.ts'
import { parseReadOptions, type StoreReadOptions } from '../client/read-options.ts'
import type { WithKeyBytes } from '../client/text-keys.ts'
import type { Journal } from '../journal/journal.ts'
import { readSurvivingLog } from '../journal/survivor.ts'
import {
  CommandKind,
  commandXdr,
  PartKind,
  type PeopleRecords,
  type SavepointsSeen,
  savedPartXdr,
  type UndoCounts,
} from '../protocol/store-types.ts'
import { decodeStored } from '../protocol/stored.ts'
import { isCommand } from '../raft/members.ts'
import { execute } from '../state/execute.ts'
import { openSavepoints } from '../state/open-savepoints.ts'
import { StoreState } from '../state/state.ts'
import { applyEntry } from './commands.ts'

export interface RestoredStore {
  readonly state: StoreState
  /** Index of the last applied entry. */
  readonly applied: number
  /** The members of the log, from a snapshot; null if the log is not replicated. */
  readonly members: Uint8Array | null
  /** Size of the snapshot, in bytes. */
  readonly savedBytes: number
}

/** Reads the last snapshot. */
export async function restore(journal: Pick<Journal, 'snapshot' | 'readSnapshot'>): Promise<RestoredStore> {
  const state = new StoreState()
  const xdr = new XdrBytes()
  let members: Uint8Array | null = null
  let savedBytes = 0
  if (journal.snapshot !== null)
    for await (const bytes of journal.readSnapshot()) {
      const part = decodeStored(xdr, savedPartXdr, bytes)
      if (part.kind === PartKind.MEMBERS) members = part.members
      state.load(part)
      savedBytes += bytes.length
    }
  return { state, members, savedBytes, applied: journal.snapshot?.index ?? 0 }
}

/** @returns the members, if this part of a snapshot has them */
export function membersIn(bytes: Uint8Array): Uint8Array | null {
  const part = decodeStored(new XdrBytes(), savedPartXdr, bytes)
  return part.kind === PartKind.MEMBERS ? part.members : null
}

/** The cluster that owns the log, from one of its first commands; 0n if none names it. */
export async function clusterIn(journal: Journal): Promise<bigint> {
  const xdr = new XdrBytes()
  for await (const { data } of journal.read(undefined, false)) {
    if (!isCommand(data)) continue
    const command = decodeStored(xdr, commandXdr, data)
    if (command.kind === CommandKind.FOUND) return command.cluster
  }
  return 0n
}

export interface SurvivingStore {
  /** Ids of its store, then of that store's predecessors. */
  readonly stores: readonly bigint[]
  readonly people: PeopleRecords
  /** Term and index of its last entry. */
  readonly term: number
  readonly index: number
  /** Number of transactions over several stores whose outcome it does not know. */
  readonly inDoubt: number
  look(range: StoreReadOptions): Promise<WithKeyBytes<Look>>
  savepoints(known: UndoCounts): SavepointsSeen
  /** @returns the TTL of a lease in ms; 0 if there is none */
  ttlOf(lease: bigint): number
}

/**
 * Reads the state of one member, without changing its folder.
 * @throws StackError `ERR_DAMAGED`, `ERR_NOT_FOUND`
 */
export async function readSurvivor(disk: Disk, folder: string): Promise<SurvivingStore> {
  const log = await readSurvivingLog(disk, folder)
  const { state } = await restore(log)
  const xdr = new XdrBytes()
  // The state may keep the bytes of a value, and must not keep their whole segment.
  for await (const { data } of log.entries())
    if (isCommand(data)) applyEntry(state, xdr, data.slice(), () => {})
  if (state.cluster === 0n) throw new StackError('ERR_NOT_FOUND', `${folder} has no data of a store`)
  const { history, leases, people } = state
  return {
    ...log.last,
    stores: [state.cluster, ...state.predecessors],
    people: people.saved.records,
    inDoubt: state.prepared.size,
    ttlOf: lease => leases.get(lease)?.grant.ttlMs ?? 0,
    savepoints: known => openSavepoints(state, known),
    // Not `state.read`: it refuses the keys of undecided transactions, which no member will decide now.
    look: range =>
      readRangeAsText(
        async txn => ({ revision: history.revision, result: execute(history, leases, txn) }),
        parseReadOptions('look()', range),
      ),
  }
}
