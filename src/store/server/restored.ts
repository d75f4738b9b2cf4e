/** The state of a store when it was opened. */
import { XdrBytes } from '../../rpc/xdr/bytes.ts'
import type { Journal } from '../journal/journal.ts'
import { CommandKind, commandXdr, PartKind, savedPartXdr } from '../protocol/store-types.ts'
import { isCommand } from '../raft/members.ts'
import { StoreState } from '../state/state.ts'

export interface Restored {
  readonly state: StoreState
  /** Index of the last applied entry. */
  readonly applied: number
  /** The members of the log, from a snapshot; null if the log is not replicated. */
  readonly members: Uint8Array | null
}

/** Reads the last snapshot. */
export async function restore(journal: Journal): Promise<Restored> {
  const state = new StoreState()
  const xdr = new XdrBytes()
  let members: Uint8Array | null = null
  if (journal.snapshot !== null)
    for await (const bytes of journal.readSnapshot()) {
      const part = xdr.decode(savedPartXdr, bytes)
      if (part.kind === PartKind.MEMBERS) members = part.members
      state.load(part)
    }
  return { state, members, applied: journal.snapshot?.index ?? 0 }
}

/** The cluster that owns the log, from one of its first commands; 0n if none names it. */
export async function clusterIn(journal: Journal): Promise<bigint> {
  const xdr = new XdrBytes()
  for await (const { data } of journal.read(undefined, false)) {
    if (!isCommand(data)) continue
    const command = xdr.decode(commandXdr, data)
    if (command.kind === CommandKind.FOUND) return command.cluster
  }
  return 0n
}
