/**
 * A node's images on its disk. Image number N is the file `images/N.STATE`, and each change of its state is one rename:
 * that is atomic, and needs no free space. The archives are `packages/DIGEST.tgz`; they are verified at each opening.
 */

import { join } from 'node:path'
import { readIfExists, replaceFile } from '../../../distributed/base/whole-file.ts'
import { mountPackage } from '../../../distributed/trust/signatures/memory-import.ts'
import type { SigningKey } from '../../../distributed/trust/signatures/minisign.ts'
import { mounted } from '../../../node/modules/module-path.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { Disk } from '../../../stack/machine/disk.ts'
import { ARCHIVE_BYTES_MAX, type PackageContents } from '../service/package/archive.ts'
import { openRelease } from '../service/package/release.ts'
import type { Assignment, Release } from '../service/protocol/messages.ts'
import type { Failure, FailureCode, Images } from './image.ts'
import { formatImage, IMAGE_BYTES_MAX, parseImage, reasonField } from './image-file.ts'

/** The states of an image on trial: not yet started, and after its first, second and third start. */
const TRIALS = ['trial', 'trial1', 'trial2', 'trial3']
const IMAGE_NAME = /^(\d{1,15})\.(trial[123]?|pending|good|failed)$/
const DIGEST = /^[0-9a-f]{64}$/

interface StoredImage {
  readonly number: number
  readonly assignment: Assignment
  state: string
  reason: string
  code?: FailureCode | undefined
}

const isTrial = (image: StoredImage | undefined): boolean => TRIALS.includes(image?.state ?? '')
/** A `pending` image has passed its trial on the running node, but the node has never started from it. */
const isConfirmed = ({ state }: StoredImage): boolean => state === 'good' || state === 'pending'
const packageSet = ({ assignment }: Pick<StoredImage, 'assignment'>): string =>
  String(assignment.packages.map(({ digest }) => digest).sort())
const keyOf = ({ kind, name, version, digest }: Release): string => `${digest} ${kind} ${name} ${version}`

export class DiskImages implements Images {
  /** Called after each change of the current image or of its state. */
  onChange: () => void = () => {}
  /** One sentence for each image that could not be used at the opening. */
  readonly problems: string[] = []
  private readonly disk: Disk
  private readonly folder: string
  private readonly packages: string
  private readonly keys: readonly SigningKey[]
  /** The usable images, newest first. */
  private images: StoredImage[] = []
  private lastNumber = 0
  private isClosed = false
  private readonly verified = new Map<string, PackageContents>()
  /** Changes run one after the other. */
  private changing: Promise<unknown> = Promise.resolve()

  private constructor(disk: Disk, directory: string, keys: readonly SigningKey[]) {
    this.disk = disk
    this.folder = join(directory, 'images')
    this.packages = join(directory, 'packages')
    this.keys = keys
  }

  /**
   * Reads the images, and writes nothing. An image counts only if it and all its packages are intact and trusted.
   * @throws StackError if the disk cannot be read
   */
  static async open(disk: Disk, directory: string, keys: readonly SigningKey[]): Promise<DiskImages> {
    const images = new DiskImages(disk, directory, keys)
    await images.read()
    return images
  }

  private async read(): Promise<void> {
    const found = (await this.list(this.folder))
      .flatMap(name => {
        const [, number, state] = IMAGE_NAME.exec(name) ?? []
        return state === undefined ? [] : { number: Number(number), state }
      })
      .sort((a, b) => b.number - a.number)
    this.lastNumber = found[0]?.number ?? 0
    for (const { number, state } of found) {
      // A newer image has replaced any other trial or failure. A start on trial also tries the pending values.
      const stays = state === 'pending' && this.active === undefined
      if (state !== 'good' && number !== this.lastNumber && !stays) continue
      const path = this.pathOf({ number, state })
      try {
        const image = parseImage((await readIfExists(this.disk, path, IMAGE_BYTES_MAX))!)
        if (state !== 'failed') for (const release of image.assignment.packages) await this.load(release)
        this.images.push({ number, state, ...image })
      } catch (error) {
        if (!(error instanceof StackError) || error.code === 'ERR_HOST') throw error
        this.problems.push(`${path} is not used: ${error.message}`)
      }
    }
    this.dropRolledBack()
  }

  /** The images of an upgrade that this assignment rolls back. */
  private rolledBackBy(assignment: Assignment): StoredImage[] {
    const usable = this.images.filter(({ state }) => state !== 'failed')
    const at = usable.findIndex(one => packageSet(one) === packageSet({ assignment }))
    const newer = usable.slice(0, Math.max(0, at))
    return newer.every(one => one.assignment.onTrial) ? newer : []
  }

  takesBack(assignment: Assignment): boolean {
    return this.rolledBackBy(assignment).length > 0
  }

  /** If the way out of an upgrade has failed, the node goes to the image before that upgrade, and not into it again. */
  private dropRolledBack(): void {
    const [newest] = this.images
    const dropped = newest?.state === 'failed' ? this.rolledBackBy(newest.assignment) : []
    this.images = this.images.filter(one => !dropped.includes(one))
  }

  private async load(release: Release): Promise<void> {
    if (this.has(release)) return
    const archive = await readIfExists(this.disk, this.archiveOf(release), ARCHIVE_BYTES_MAX)
    if (archive === null) throw new StackError('ERR_NOT_FOUND', `its package ${release.name} is missing`)
    this.verified.set(keyOf(release), await openRelease({ release, archive }, this.keys))
  }

  private get active(): StoredImage | undefined {
    return isTrial(this.images[0]) ? this.images[0] : this.images.find(isConfirmed)
  }

  get current(): Assignment | null {
    return this.active?.assignment ?? null
  }

  get failure(): Failure | null {
    const [newest] = this.images
    if (newest?.state !== 'failed') return null
    return { id: newest.assignment.id, reason: newest.reason, code: newest.code }
  }

  get isOnTrial(): boolean {
    return isTrial(this.active)
  }

  /** The packages that the node has. */
  get digests(): readonly string[] {
    return [...this.verified.keys()].map(key => key.split(' ')[0]!)
  }

  has(release: Release): boolean {
    return this.verified.has(keyOf(release))
  }

  /** @throws StackError `ERR_NOT_FOUND` */
  contentsOf(release: Release): PackageContents {
    const contents = this.verified.get(keyOf(release))
    if (contents !== undefined) return contents
    throw new StackError('ERR_NOT_FOUND', `the node lacks the package ${release.name} ${release.version}`)
  }

  entryOf(release: Release): string {
    const { name, version, entry, files } = this.contentsOf(release)
    const { path, prepare } = mountPackage(`${name}@${version}`, release.digest, files, entry)
    mounted.set(path, prepare)
    return path
  }

  add(release: Release, archive: Uint8Array): Promise<void> {
    return this.change(async () => {
      const contents = await openRelease({ release, archive }, this.keys)
      if (this.has(release)) return
      await this.write(this.packages, this.archiveOf(release), archive)
      this.verified.set(keyOf(release), contents)
    })
  }

  begin(assignment: Assignment): Promise<void> {
    return this.change(async () => {
      for (const release of assignment.packages) this.contentsOf(release)
      const image = { number: ++this.lastNumber, state: TRIALS[0]!, assignment, reason: '' }
      await this.write(this.folder, this.pathOf(image), formatImage(assignment))
      const replaced = this.images.filter(one => !isConfirmed(one))
      this.images = [image, ...this.images.filter(isConfirmed)]
      for (const old of replaced) await this.discard(this.pathOf(old))
    })
  }

  confirm(isPending = false): Promise<void> {
    return this.change(async () => {
      const { active } = this
      if (active === undefined || !isTrial(active)) return
      const good = this.images.filter(({ state }) => state === 'good')
      await this.move(active, isPending ? 'pending' : 'good')
      // Keep the last image with other packages: an upgrade may be rolled back after further changes of values.
      const before = good.filter(one => packageSet(one) !== packageSet(active)).slice(0, 1)
      this.images = [active, ...(isPending ? good : before)]
      await this.sweep().catch(() => {})
    })
  }

  /** Also leaves a confirmed image, for the last one with other packages. */
  goBack(reason: string, code: FailureCode = 'other'): Promise<void> {
    return this.change(async () => {
      const { active } = this
      if (active === undefined) return
      // The file has room for the reason. A disk that copies on write may still refuse, and then only the log has it.
      await this.writeReason(active, reasonField(reason, code)).catch(() => {})
      Object.assign(active, { reason, code })
      this.images.splice(0, this.images.indexOf(active))
      await this.move(active, 'failed', ++this.lastNumber)
      this.dropRolledBack()
      await this.sweep().catch(() => {})
    })
  }

  /**
   * Counts a start of the image on trial, so that one which takes the whole machine down is given up too.
   * @returns false if it has had all its starts
   */
  countStart(): Promise<boolean> {
    return this.change(async () => {
      const { active } = this
      if (active?.state === 'pending') {
        await this.move(active, TRIALS[0]!, ++this.lastNumber)
        this.images.splice(0, this.images.indexOf(active))
      }
      if (active === undefined || !isTrial(active)) return true
      const next = TRIALS[TRIALS.indexOf(active.state) + 1]
      if (next !== undefined) await this.move(active, next)
      return next !== undefined
    })
  }

  /**
   * Lets this incarnation run without an image, and report the current one as failed. Images stay on disk. A newer
   * failure is reported in its place: otherwise the centre would send that assignment again and again.
   */
  bypassImage(reason: string): void {
    const [newest] = this.images
    if (newest === undefined) return
    const bypassed: StoredImage = { ...newest, number: 0, state: 'failed', reason, code: 'other' }
    this.images = [newest.state === 'failed' ? newest : bypassed]
  }

  /** Waits for the changes in progress, and refuses further ones. */
  async close(): Promise<void> {
    this.isClosed = true
    await this.changing
  }

  private change<T>(action: () => Promise<T>): Promise<T> {
    if (this.isClosed) return Promise.reject(new StackError('ERR_STREAM_CLOSED', 'the node has ended'))
    const done = this.changing.then(action).finally(() => this.onChange())
    this.changing = done.catch(() => {})
    return done
  }

  private async move(image: StoredImage, state: string, number = image.number): Promise<void> {
    await this.disk.rename(this.pathOf(image), this.pathOf({ number, state }))
    Object.assign(image, { number, state })
    await this.disk.syncFolder(this.folder)
  }

  private async write(folder: string, path: string, content: Uint8Array): Promise<void> {
    try {
      await this.disk.makeFolder(folder)
      await replaceFile(this.disk, path, content)
    } catch (error) {
      await this.discard(path)
      throw error
    }
  }

  private async writeReason(image: StoredImage, field: Buffer): Promise<void> {
    const file = await this.disk.open(this.pathOf(image), 'write')
    try {
      await file.write(field, (await file.size()) - field.length)
      await file.sync()
    } finally {
      await file.close()
    }
  }

  /** Deletes all other files, images first. */
  private async sweep(): Promise<void> {
    const releases = this.images.flatMap(({ state, assignment }) =>
      state === 'failed' ? [] : assignment.packages,
    )
    const used = new Set(releases.map(keyOf))
    for (const key of this.verified.keys()) if (!used.has(key)) this.verified.delete(key)
    const retained = [
      ...this.images.map(one => this.pathOf(one)),
      ...releases.map(one => this.archiveOf(one)),
    ]
    for (const folder of [this.folder, this.packages]) {
      const others = (await this.list(folder)).filter(name => !retained.includes(join(folder, name)))
      for (const name of others) await this.disk.remove(join(folder, name))
      if (others.length > 0) await this.disk.syncFolder(folder)
    }
  }

  /** A file that stays is deleted by the next sweep. */
  private discard(path: string): Promise<void> {
    return this.disk.remove(path).catch(() => {})
  }

  private list(folder: string): Promise<string[]> {
    return this.disk.list(folder).catch(error => {
      if (error instanceof StackError && error.code === 'ERR_NOT_FOUND') return []
      throw error
    })
  }

  private pathOf({ number, state }: Pick<StoredImage, 'number' | 'state'>): string {
    return join(this.folder, `${number}.${state}`)
  }

  private archiveOf({ name, digest }: Release): string {
    if (!DIGEST.test(digest)) throw new StackError('ERR_ACCESS', `the package ${name} has an invalid digest`)
    return join(this.packages, `${digest}.tgz`)
  }
}
