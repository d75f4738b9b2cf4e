/**
 * The state of a quorum device in a folder, which several machines may share. Each revision is an immutable file of its
 * own: `state-N`.
 *
 * There is no lock, since a holder could stall and resume after another has taken it. A new revision is written under
 * another name and made durable. Then a hard link gives it its number, which only one writer can get. A writer that
 * loses starts over from the current state. So does the winner: it may have stalled until that number was free again.
 */
import { StackError } from '../../base/errors.ts'
import type { Random } from '../../base/prng.ts'
import type { Disk } from '../../machine/disk.ts'
import { BLOCK_BYTES_MAX, Blocks } from './block.ts'
import type { QuorumDevice } from './device.ts'
import { type DeviceReading, decide, NOTHING } from './rule.ts'
import { type Answer, type Ask, type DeviceState, QuestionKind } from './witness-types.ts'

/** Most attempts; each retry means that another writer was faster. */
const TRIES_MAX = 16
/** Number of revisions kept for readers of an old one. */
const KEPT = 8
const LOST: readonly string[] = ['ERR_ALREADY', 'ERR_NOT_FOUND']
const DIGITS = 16
const STATE_NAME = new RegExp(`^state-(\\d{${DIGITS}})$`)
/** Matches a draft file's name, which includes its intended revision. */
const NEW_NAME = /^new-(\d+)-/

export class DeviceFolder implements QuorumDevice {
  private readonly disk: Disk
  private readonly folder: string
  private readonly random: Random
  private readonly blocks = new Blocks()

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
  async ask(ask: Ask): Promise<Answer> {
    for (let i = 0; i < TRIES_MAX; i++) {
      const found = await this.find()
      if (found === null) continue
      if (found.state !== null && found.state.cluster !== ask.cluster)
        throw new StackError('ERR_BAD_CONFIG', `${this.folder} is the quorum device of another cluster`, {
          hint: 'name a folder of its own for each cluster',
        })
      const decision = decide(found, ask)
      if ('next' in decision) await this.replace(decision.next)
      else {
        // The answer may rest on a link that a power failure would undo.
        await this.disk.syncFolder(this.folder)
        // Test a write now, before the device is needed: a full or read-only one could not vote.
        if (ask.question.kind === QuestionKind.LOOK) await this.tryToWrite()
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
      return { revision: revisionOf(name), state: this.blocks.read(await this.read(name)) }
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
  async tryToWrite(): Promise<void> {
    await this.draft(0, new Uint8Array(BLOCK_BYTES_MAX))
    await this.tidy(0)
  }

  /** @returns the draft's path */
  private async draft(revision: number, bytes: Uint8Array): Promise<string> {
    const { disk, folder, random } = this
    const path = `${folder}/new-${revision}-${random.int32() >>> 0}-${random.int32() >>> 0}`
    const file = await disk.open(path, 'make')
    try {
      await file.write(bytes, 0)
      await file.sync()
    } catch (error) {
      // A full disk can still create empty files, so each attempt would leave one behind.
      await disk.remove(path).catch(() => {})
      throw error
    } finally {
      await file.close()
    }
    return path
  }

  private async replace(next: DeviceState): Promise<void> {
    const { disk, folder } = this
    const draft = await this.draft(next.revision, this.blocks.write(next))
    try {
      await disk.link(draft, `${folder}/${nameOf(next.revision)}`)
    } catch (error) {
      // Another writer has that number, and may have removed this draft. Or this writer has it, and the reply was lost.
      if (!(error instanceof StackError) || !LOST.includes(error.code)) throw error
    }
    await this.tidy(next.revision)
  }

  /** Removes drafts, and revisions that are no longer read. Files that cannot be removed now go next time. */
  private async tidy(revision: number): Promise<void> {
    const { disk, folder } = this
    const isOver = (name: string): boolean =>
      STATE_NAME.test(name)
        ? revisionOf(name) <= revision - KEPT
        : Number(NEW_NAME.exec(name)?.[1]) <= revision
    for (const name of (await disk.list(folder)).filter(isOver))
      await disk.remove(`${folder}/${name}`).catch(() => {})
  }
}

const nameOf = (revision: number): string => `state-${String(revision).padStart(DIGITS, '0')}`
const revisionOf = (name: string): number => Number(STATE_NAME.exec(name)![1])
