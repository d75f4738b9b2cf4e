/**
 * Loads a backup through the log, so that every member does the same, whichever of them fail. The chunks build a second
 * applier while the first goes on serving, and the last entry puts it in the place of the first. Until then nothing has
 * changed, so a load that is refused or interrupted does no harm.
 */
import { XdrBytes } from '../../rpc/xdr/bytes.ts'
import type { Applier } from '../applier.ts'
import { leadEntry } from '../entries.ts'
import { isHalt } from '../faults.ts'
import { type LoadRequest, LoadStep, loadRequestXdr } from '../machine-types.ts'
import { type MachineReason, messageWithHint } from '../refusal.ts'
import { BackupRecordReader } from './records.ts'

/** First byte of the entries of a load. The request follows, in XDR. */
export const LOAD_MARK = 253
/** A load is given up after this long without a request, in ms. */
const IDLE_MS = 40_000

const xdr = new XdrBytes()

export const loadEntry = (request: LoadRequest): Uint8Array =>
  Buffer.concat([Uint8Array.of(LOAD_MARK), xdr.encode(loadRequestXdr, request)])

export const abortRequest = (machine: string, id: bigint): LoadRequest => ({
  label: { machine, machineVersion: 0 },
  id,
  number: 0,
  step: LoadStep.LOAD_ABORT,
  replaces: false,
  chunk: new Uint8Array(0),
})

export interface LoadRefusal {
  readonly reason: MachineReason
  readonly detail?: string
}

interface Draft {
  readonly id: bigint
  /** The version that the group ran when the load began. */
  readonly version: number
  /** The log of a survivor may itself have loaded a backup. */
  readonly loading: BackupLoading
  readonly reader: BackupRecordReader
  /** Set while the parts of a snapshot arrive. */
  snapshot: ReturnType<Applier['snapshotReader']> | null
  /** Number of the next request. */
  next: number
  refusal: LoadRefusal | null
  /** When this member, as the leader, first looked at it after the last request. */
  idleSinceMs: number | null
}

const INTERRUPTED: LoadRefusal = { reason: 'backup-interrupted' }
const HAS_DATA: LoadRefusal = { reason: 'has-data' }
const incompatible = (detail: string): LoadRefusal => ({ reason: 'backup-unfit', detail })

export interface LoadTarget {
  readonly applier: Applier
  readonly newApplier: () => Applier
  replaceApplier(applier: Applier): void
}

export class BackupLoading {
  private readonly target: LoadTarget
  private draft: Draft | null = null
  /** The last load that took effect. Snapshots lack it, so it may decide an answer, but no effect. */
  private loadedId: bigint | null = null

  constructor(target: LoadTarget) {
    this.target = target
  }

  /** A snapshot would lack the draft, so none may be taken meanwhile. */
  get isInProgress(): boolean {
    return this.draft !== null
  }

  /** For the leader. @param nowMs - of its monotonic clock @returns the entry that ends an abandoned load, if any */
  abortEntry(nowMs: number): Uint8Array | null {
    const { draft } = this
    if (draft === null || nowMs - (draft.idleSinceMs ??= nowMs) < IDLE_MS) return null
    draft.idleSinceMs = nowMs
    return loadEntry(abortRequest('', draft.id))
  }

  /** A repeated request has no effect, and gets the same answer. @returns null if the load may go on, or is done */
  apply(index: number, entry: Uint8Array): LoadRefusal | null {
    const request = xdr.decode(loadRequestXdr, entry.subarray(1))
    const { id, number, step } = request
    const { commandCount, version, fault } = this.target.applier
    const wouldOverwrite = !request.replaces && commandCount > 0
    if (step === LoadStep.LOAD_BEGIN && id !== this.draft?.id) {
      if (wouldOverwrite) return HAS_DATA
      this.draft = this.newDraft(id)
    }
    const { draft } = this
    if (draft?.id !== id) return id === this.loadedId ? null : INTERRUPTED
    // A member that has halted lacks the version, commands and time that the loaded state would take over.
    if (step === LoadStep.LOAD_ABORT || number > draft.next || version !== draft.version || isHalt(fault)) {
      this.draft = null
      return INTERRUPTED
    }
    draft.idleSinceMs = null
    if (number < draft.next) return draft.refusal
    draft.next++
    if (step !== LoadStep.LOAD_COMMIT) return (draft.refusal ??= this.build(draft, index, request))
    this.draft = null
    if (wouldOverwrite) return HAS_DATA
    // The leader found the backup fit. A member that did not must not go on with the former state.
    if (draft.refusal !== null) throw new Error(`the restored state is missing here: ${draft.refusal.detail}`)
    this.commit(draft.loading.target.applier, index, id)
    return null
  }

  private newDraft(id: bigint): Draft {
    const { newApplier } = this.target
    const target = {
      applier: newApplier(),
      newApplier,
      replaceApplier(applier: Applier): void {
        target.applier = applier
      },
    }
    return {
      id,
      version: this.target.applier.version,
      loading: new BackupLoading(target),
      reader: new BackupRecordReader(),
      snapshot: null,
      next: 0,
      refusal: null,
      idleSinceMs: null,
    }
  }

  private build(draft: Draft, index: number, { step, label, chunk }: LoadRequest): LoadRefusal | null {
    const { loading, reader } = draft
    const { target } = loading
    const own = this.target.applier
    const endSnapshot = (): void => {
      if (draft.snapshot !== null) target.applier.restore(draft.snapshot)
      draft.snapshot = null
    }
    try {
      for (const record of reader.add(chunk))
        if (record.index === 0) (draft.snapshot ??= target.applier.snapshotReader()).add(record.data)
        else {
          endSnapshot()
          if (record.data[0] === LOAD_MARK) loading.apply(record.index, record.data)
          else target.applier.apply(record.index, record.data)
        }
      if (step !== LoadStep.LOAD_CHECK) return null
      endSnapshot()
    } catch (error) {
      return incompatible(`the members cannot read the backup: ${messageWithHint(error as Error)}`)
    }
    const { applier } = target
    if (!reader.isAtEnd) return incompatible('the backup is cut off')
    if (applier.version > own.version)
      return incompatible(
        `the backup has version ${applier.version}, and the group runs version ${own.version}: upgrade all members first`,
      )
    if (applier.fault === null)
      applier.apply(index, leadEntry(own.nowMs, label.machine, own.version, own.cluster))
    if (applier.fault !== null)
      return incompatible(`the members cannot run the backup: ${messageWithHint(applier.fault.error)}`)
    return applier.version === own.version
      ? null
      : incompatible(`the backup cannot be migrated to version ${own.version}`)
  }

  private commit(applier: Applier, index: number, id: bigint): void {
    // The lost group may have used the seeds that follow those of the backup.
    applier.takeOver(this.target.applier, index, 2 ** 30 + Number(BigInt.asUintN(30, id)))
    this.loadedId = id
    this.target.replaceApplier(applier)
  }
}
