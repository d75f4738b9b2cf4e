/** What a store was when it was opened. */
import { XdrBytes } from '../../rpc/xdr/bytes.ts'
import type { Journal } from '../journal/journal.ts'
import { commandXdr, savedPartXdr } from '../protocol/store-codecs.ts'
import { CommandKind, PartKind } from '../protocol/store-types.ts'
import { isCommand } from '../raft/members.ts'
import { StoreState } from '../state/state.ts'

export interface Restored {
  readonly state: StoreState
  /** The last entry that it has. */
  readonly applied: number
  /** Who has the log, as a snapshot says; null if one node has it alone. */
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

/** Whose log it is, as one of its first commands says; 0n if none does. */
export async function clusterIn(journal: Journal): Promise<bigint> {
  const xdr = new XdrBytes()
  for await (const { data } of journal.read(undefined, false)) {
    if (!isCommand(data)) continue
    const command = xdr.decode(commandXdr, data)
    if (command.kind === CommandKind.FOUND) return command.cluster
  }
  return 0n
}
