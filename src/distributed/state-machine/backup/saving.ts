/** The backups that a leader is sending. Each is a snapshot that is made for it, and read from its file part by part. */
import { pause } from '../../../stack/base/delay.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import type { PlainReplica } from '../../store/replication/plain-replica.ts'
import type { Replica } from '../../store/replication/replica.ts'
import type { SavedPart, SaveRequest } from '../machine-types.ts'
import type { AppliedMachine } from '../member/applied.ts'
import type { MachineReason } from '../refusal.ts'

const BACKUPS_MAX = 4
/** A backup whose caller is silent for this long is dropped, in ms. */
const IDLE_MS = 30_000
/** Longest time for which a call waits for its part, in ms. */
const WAIT_MS = 1_000
const NO_DATA = new Uint8Array(0)

interface OutgoingBackup {
  readonly parts: AsyncGenerator<Uint8Array, MachineReason | null>
  readonly expiry: Timer
  /** The part that was asked for last. A repeated call gets it again. */
  number: number
  part: Promise<IteratorResult<Uint8Array, MachineReason | null>> | null
}

export class BackupSaving {
  private readonly runtime: Runtime
  private readonly outgoing = new Map<bigint, OutgoingBackup>()

  constructor(runtime: Runtime) {
    this.runtime = runtime
  }

  /** @param open - yields the parts of a new backup, or returns why it cannot */
  async part(
    { id, number }: SaveRequest,
    open: () => OutgoingBackup['parts'],
  ): Promise<SavedPart | MachineReason> {
    const { runtime, outgoing: sendings } = this
    if (number === 0 && !sendings.has(id)) {
      if (sendings.size >= BACKUPS_MAX) return 'backups-limit'
      sendings.set(id, { parts: open(), expiry: new Timer(() => this.drop(id)), number, part: null })
    }
    const sending = sendings.get(id)
    if (sending === undefined || number < sending.number || number > sending.number + 1)
      return 'backup-interrupted'
    runtime.timers.arm(sending.expiry, after(runtime.clock.now(), milliseconds(IDLE_MS)))
    if (sending.part === null || number > sending.number) sending.part = sending.parts.next()
    sending.number = number
    const waited = new AbortController()
    try {
      const found = await Promise.race([
        sending.part,
        pause(runtime, WAIT_MS, waited.signal).then(() => null),
      ])
      if (found === null) return { isReady: false, isEnd: false, data: NO_DATA }
      if (!found.done) return { isReady: true, isEnd: false, data: found.value }
      this.drop(id)
      return found.value ?? { isReady: true, isEnd: true, data: NO_DATA }
    } catch (error) {
      this.drop(id)
      throw error
    } finally {
      waited.abort()
    }
  }

  private drop(id: bigint): void {
    const sending = this.outgoing.get(id)
    if (sending === undefined) return
    this.outgoing.delete(id)
    this.runtime.timers.cancel(sending.expiry)
    sending.parts.return(null).catch(() => {})
  }

  close(): void {
    for (const id of this.outgoing.keys()) this.drop(id)
  }
}

/** Yields a snapshot that has every command which was acknowledged before the call. */
export async function* currentSnapshot({
  state,
  log,
}: Replica<PlainReplica<AppliedMachine>>): OutgoingBackup['parts'] {
  await state.confirm()
  const { index } = state.applied
  await state.save()
  if ((log.journal.snapshot?.index ?? 0) < index) return 'no-snapshot'
  let isHead = true
  // The first part names the group and its members.
  for await (const part of log.journal.readSnapshot()) {
    if (!isHead) yield part
    isHead = false
  }
  return null
}
