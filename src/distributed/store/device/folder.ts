/**
 * The state of a quorum device in a folder, which several machines may share. Each revision is an immutable file of its
 * own: `state-N`.
 * There is no lock, since its holder could stall, and resume after another writer has taken the lock. Instead a new
 * revision is written as a draft and made durable, then hard-linked to `state-N`, which succeeds for only one writer. A
 * writer that loses starts over from the current state. The winner does too: it may have stalled so long that an
 * earlier `state-N` had already been removed.
 */
import { StackError } from '../../../stack/base/errors.ts'
import type { Random } from '../../../stack/base/prng.ts'
import type { Disk } from '../../../stack/machine/disk.ts'
import { BLOCK_BYTES_MAX, BlockCodec } from './block.ts'
import type { QuorumDevice } from './device.ts'
import { type DeviceReading, decide, NOTHING } from './rule.ts'
import { type Answer, type Ask, type DeviceState, QuestionKind } from './witness-types.ts'

/** Most attempts; each retry means that another writer was faster. */
const TRIES_MAX = 16
/** Number of revisions kept, since a reader may still be reading an old one. */
const RETAINED_REVISIONS = 8
const LOST_RACE_CODES: readonly string[] = ['ERR_ALREADY', 'ERR_NOT_FOUND']
const DIGITS = 16
const STATE_NAME = new RegExp(`^state-(\\d{${DIGITS}})$`)
/** Matches a draft file's name, which includes its intended revision. */
const DRAFT_NAME = /^new-(\d+)-/

export class DeviceFolder implements QuorumDevice {
  private readonly disk: Disk
  private readonly folder: string
  private readonly random: Random
  private readonly blocks = new BlockCodec()

  /** @param random - used for file names; must differ for each start of each member */
  constructor(disk: Disk, folder: string, random: Random) {
    this.disk = disk
    this.folder = folder
    this.random = random
  }

  close(): Promise<void> {
    return Promise.resolve()
  }

  /**
   * @throws StackError `ERR_NOT_FOUND` if the folder is missing; `ERR_BAD_CONFIG` if it belongs to another cluster;
   * `ERR_BUSY` if other writers keep winning
   */
  async request(request: Ask): Promise<Answer> {
    for (let i = 0; i < TRIES_MAX; i++) {
      const found = await this.find()
      if (found === null) continue
      if (found.state !== null && found.state.cluster !== request.cluster)
        throw new StackError('ERR_BAD_CONFIG', `${this.folder} is the quorum device of another cluster`, {
          hint: 'name a folder of its own for each cluster',
        })
      const decision = decide(found, request)
      if ('next' in decision) await this.replace(decision.next)
      else {
        // Sync before answering: the hard link of the state just read may not be durable yet.
        await this.disk.syncFolder(this.folder)
        // Test a write now, before the device is needed: a full or read-only device could not vote.
        if (request.question.kind === QuestionKind.LOOK) await this.checkWritable()
        return decision.answer
      }
    }
    throw new StackError('ERR_BUSY', `others change the quorum device in ${this.folder} all the time`, {
      hint: 'ask again later',
    })
  }

  /** @returns null if the state file was removed meanwhile because newer ones exist */
  private async find(): Promise<DeviceReading | null> {
    const names = await this.disk.list(this.folder)
    const name = names.findLast(one => STATE_NAME.test(one))
    if (name === undefined) return NOTHING
    try {
      return { revision: parseRevision(name), state: this.blocks.read(await this.read(name)) }
    } catch (error) {
      if (error instanceof StackError && error.code === 'ERR_NOT_FOUND') return null
      throw error
    }
  }

  private async read(name: string): Promise<Uint8Array> {
    const file = await this.disk.open(`${this.folder}/${name}`, 'read')
    try {
      const bytes = new Uint8Array(BLOCK_BYTES_MAX)
      return bytes.subarray(0, await file.read(bytes, 0))
    } finally {
      await file.close()
    }
  }

  /** @throws StackError if the folder is not writable */
  async checkWritable(): Promise<void> {
    await this.writeDraft(0, new Uint8Array(BLOCK_BYTES_MAX))
    await this.cleanUp(0)
  }

  /** @returns the draft's path */
  private async writeDraft(revision: number, bytes: Uint8Array): Promise<string> {
    const { disk, folder, random } = this
    const path = `${folder}/new-${revision}-${random.int32() >>> 0}-${random.int32() >>> 0}`
    const file = await disk.open(path, 'make')
    try {
      await file.write(bytes, 0)
      await file.sync()
    } catch (error) {
      // Remove the failed draft: a full disk can still create empty files, so each attempt would leave one behind.
      await disk.remove(path).catch(() => {})
      throw error
    } finally {
      await file.close()
    }
    return path
  }

  private async replace(next: DeviceState): Promise<void> {
    const { disk, folder } = this
    const draft = await this.writeDraft(next.revision, this.blocks.write(next))
    try {
      await disk.link(draft, `${folder}/${stateFileName(next.revision)}`)
    } catch (error) {
      // Expected errors: another writer linked this revision first, and may have removed our draft; or our link
      // succeeded, but the reply was lost.
      if (!(error instanceof StackError) || !LOST_RACE_CODES.includes(error.code)) throw error
    }
    await this.cleanUp(next.revision)
  }

  /** Removes old drafts and revisions. Files that cannot be removed now are retried next time. */
  private async cleanUp(revision: number): Promise<void> {
    const { disk, folder } = this
    const isOver = (name: string): boolean =>
      STATE_NAME.test(name)
        ? parseRevision(name) <= revision - RETAINED_REVISIONS
        : Number(DRAFT_NAME.exec(name)?.[1]) <= revision
    for (const name of (await disk.list(folder)).filter(isOver))
      await disk.remove(`${folder}/${name}`).catch(() => {})
  }
}

const stateFileName = (revision: number): string => `state-${String(revision).padStart(DIGITS, '0')}`
const parseRevision = (name: string): number => Number(STATE_NAME.exec(name)![1])
