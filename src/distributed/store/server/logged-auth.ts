/**
 * The users that a member's log has at its start. It applies that log only when a leader has confirmed it, and must ask
 * for a user before then.
 */
import { XdrBytes } from '../../rpc/xdr/bytes.ts'
import type { Journal } from '../journal/journal.ts'
import { StoreRefusal } from '../protocol/refusal.ts'
import { CommandKind, commandXdr } from '../protocol/store-types.ts'
import { decodeStored } from '../protocol/stored.ts'
import type { Entry } from '../raft/raft-types.ts'
import type { AuthTable } from '../users/auth-table.ts'

const isAuthCommand = (data: Uint8Array): boolean =>
  data.length >= 4 && new DataView(data.buffer, data.byteOffset, 4).getInt32(0) === CommandKind.PEOPLE

export class LoggedAuth {
  private auth: AuthTable
  /** The entry up to which {@link auth} is known. */
  private index: number
  private term = 0

  /** @param auth - of the snapshot, which ends at `applied` */
  constructor(auth: AuthTable, applied: number) {
    this.auth = auth
    this.index = applied
  }

  /** Takes the entries of the log, in order. */
  add(index: number, { term, data }: Entry): void {
    if (index <= this.index || !isAuthCommand(data)) return
    const command = decodeStored(new XdrBytes(), commandXdr, data)
    if (command.kind !== CommandKind.PEOPLE) return
    try {
      this.auth = this.auth.apply(command.people)
    } catch (error) {
      if (error instanceof StoreRefusal) return
      throw error
    }
    this.index = index
    this.term = term
  }

  /** @returns null unless the log has authentication on, in entries that are neither applied nor replaced */
  unapplied(applied: number, journal: Pick<Journal, 'termAt'>): AuthTable | null {
    const isAhead = this.auth.isEnforced && applied < this.index && journal.termAt(this.index) === this.term
    return isAhead ? this.auth : null
  }
}
