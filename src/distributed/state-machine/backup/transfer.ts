/** Copies a backup from a running group to a file, and back. Commands and programs differ only in their way there. */
import { StackError } from '../../../stack/base/errors.ts'
import type { Disk } from '../../../stack/machine/disk.ts'
import { GroupWait } from '../../store/client/group-wait.ts'
import { asMayHaveRun, isTemporary } from '../../store/client/unanswered.ts'
import { LoadStep, type MachineRefusal, type MachineV1Client } from '../machine-types.ts'
import { type MachineReason, refusalToError } from '../refusal.ts'
import { machineGroupWording } from '../wording.ts'
import { readBackup, writeBackup } from './file.ts'
import { abortRequest } from './loading.ts'
import type { BackupRecord } from './records.ts'

export interface BackupTransfer {
  readonly machine: string
  readonly disk: Disk
  readonly path: string
  readonly link: {
    call<T>(waitsFor: 'change', action: (api: MachineV1Client) => Promise<T>): Promise<T>
    /** Pauses after a failed call, and looks up the leader meanwhile. */
    backOff(): Promise<void>
    nowMs(): number
  }
  readonly newId: () => bigint
  readonly signal?: AbortSignal | undefined
  /** Receives a line every few seconds while a call waits. */
  readonly log?: (text: string) => void
}

/** A backup begins again after a change of leader. */
const ATTEMPTS_MAX = 3
/** Longest wait for the leader to write its snapshot, in ms. */
const SNAPSHOT_MS = 30 * 60_000
const INTERRUPTED = 'backup-interrupted' satisfies MachineReason
const NO_CHUNK = new Uint8Array(0)

class TransferInterrupted extends StackError {}

type Reply = { readonly isDone: true } | { readonly isDone: false; readonly refusal: MachineRefusal }

/** Repeats a call until a leader answers it. */
async function callLeader<Answer extends Reply>(
  { machine, link, signal, log }: BackupTransfer,
  goal: string,
  action: (api: MachineV1Client) => Promise<Answer>,
): Promise<Answer & { readonly isDone: true }> {
  const wait = new GroupWait({
    goal,
    wording: machineGroupWording(machine),
    hasChanged: false,
    nowMs: () => link.nowMs(),
    log,
  })
  for (;;) {
    signal?.throwIfAborted()
    try {
      const reply: Reply = await link.call('change', action)
      if (reply.isDone) return reply as Answer & { readonly isDone: true }
      const error = refusalToError(reply.refusal)
      throw reply.refusal.reason === INTERRUPTED ? new TransferInterrupted(error.code, error.message) : error
    } catch (error) {
      if (!(error instanceof StackError) || error instanceof TransferInterrupted) throw error
      if (error.code !== 'ERR_BUSY' && !isTemporary(error)) throw error
      wait.check(error)
    }
    await link.backOff()
  }
}

async function* fetchRecords(transfer: BackupTransfer): AsyncGenerator<BackupRecord> {
  const { machine, link } = transfer
  const id = transfer.newId()
  const label = { machine, machineVersion: 0 }
  let requestedMs = link.nowMs()
  for (let number = 0; ;) {
    const { part } = await callLeader(transfer, `a backup of ${machine}`, api =>
      api.save({ label, id, number }),
    )
    if (part.isEnd) return
    if (part.isReady) {
      yield { index: 0, data: part.data }
      number++
      requestedMs = link.nowMs()
    } else if (link.nowMs() - requestedMs > SNAPSHOT_MS)
      throw new StackError('ERR_TIMED_OUT', `the leader of ${machine} does not finish its snapshot`, {
        hint: 'see its log',
      })
  }
}

/** Writes a backup that has every command which was acknowledged before the call. */
export async function saveGroup(transfer: BackupTransfer): Promise<void> {
  const { disk, path, machine } = transfer
  for (let attempt = 1; ; attempt++)
    try {
      return await writeBackup(disk, path, machine, fetchRecords(transfer))
    } catch (error) {
      if (attempt === ATTEMPTS_MAX || !(error instanceof TransferInterrupted)) throw error
    }
}

/** Replaces the state of a group, at once or not at all. @param replaces - even if the group has run commands */
export async function loadGroup(transfer: BackupTransfer, replaces: boolean): Promise<void> {
  const { disk, path, machine, link } = transfer
  const common = { label: { machine, machineVersion: 0 }, id: transfer.newId(), replaces }
  let sent = 0
  const send = async (step: LoadStep, chunk: Uint8Array = NO_CHUNK): Promise<void> => {
    await callLeader(transfer, `${machine} to load the backup`, api =>
      api.load({ ...common, number: sent, step, chunk }),
    )
    sent++
  }
  // Verify the whole file first, so that a damaged one does not fill the log.
  for await (const _ of readBackup(disk, path, machine)) transfer.signal?.throwIfAborted()
  await send(LoadStep.LOAD_BEGIN)
  try {
    for await (const chunk of readBackup(disk, path, machine)) await send(LoadStep.LOAD_CHUNK, chunk)
    await send(LoadStep.LOAD_CHECK)
  } catch (error) {
    // The members give it up by themselves if this fails too.
    await link.call('change', api => api.load(abortRequest(machine, common.id))).catch(() => {})
    throw error
  }
  await send(LoadStep.LOAD_COMMIT).catch(error => {
    throw error instanceof StackError && error.code === 'ERR_ALREADY' ? error : asMayHaveRun(error)
  })
}
