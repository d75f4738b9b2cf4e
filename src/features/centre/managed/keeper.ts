/**
 * The supervisor of a managed node. It starts one incarnation after the other, each from the current image, and rolls
 * back from an image that fails. Its caller decides where each runs: in this process, in a child, or in virtual time.
 * It logs the events `keeper.restart`, `keeper.node-failed`, `keeper.went-back`, `keeper.image-refused` and
 * `keeper.image-set-aside`.
 */
import { resolve } from 'node:path'
import { readPublicKey } from '../../../distributed/trust/signatures/signed-files.ts'
import type { EventLog } from '../../../node/base/event-log.ts'
import { ownFileOf, withOwnFile } from '../../../node/config/semantic-checks.ts'
import type { Features } from '../../../node/features.ts'
import { alarmOrAbort, backoff } from '../../../stack/base/delay.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import type { Disk } from '../../../stack/machine/disk.ts'
import type { Machine } from '../../../stack/machine/machine.ts'
import type { ProductConfig } from '../../shared/product-types.ts'
import { DiskImages } from './disk-images.ts'
import type { Crash, Keeping } from './image.ts'
import { managedConfig } from './managed-config.ts'

/** Pause after a failure, in ms. It doubles with each failure in a row. */
const PAUSE_MS_MIN = 250
const PAUSE_MS_MAX = 30_000
/** Length of an incarnation that ends a row of failures, in ms. */
const STEADY_MS = 60_000
/** Time that an incarnation gets to end in order, in ms. */
const STOP_MS = 30_000
/** Failed starts in a row after which the node starts without its image, so that the centre can repair it. */
const FAILED_STARTS_MAX = 5

/** Number of crashes that are remembered. At the longest pause, an hour has 120. */
const CRASHES_MAX = 256

/** The supervisor's side of one incarnation. */
export interface RunControl {
  /** Asks the incarnation to end in order. */
  readonly stop: AbortSignal
  /** Aborts if that takes too long. */
  readonly kill: AbortSignal
  readonly crashes: readonly Crash[]
  started(): void
  /** Reports the id of the image on trial, or null. The supervisor itself watches the images that it passed in. */
  onTrial(id: string | null): void
  restart(reason: string): void
}

export interface NodeSupervisorOptions {
  readonly machine: Machine
  readonly disk: Disk
  readonly events: EventLog
  /** The node's own file, which has `centre`. */
  readonly config: ProductConfig
  /** Base directory for the paths in that file. */
  readonly directory: string
  /**
   * Delays an incarnation while others start in this process. The wait is no part of a trial.
   * @returns a function to call when the incarnation has started or ended
   */
  waitToStart?(signal: AbortSignal): Promise<() => void>
  /** Runs the node from the current image. Resolves when it has ended in order, and rejects if it fails. */
  live(images: DiskImages, control: RunControl): Promise<void>
}

/** The failure of an incarnation whose trial took too long. */
class TrialTimeout extends StackError {}

interface RunEnd {
  hasStarted: boolean
  restartReason: string | null
  failure: Error | null
}

export const imagesFolder = ({ name, centre }: ProductConfig, directory: string): string =>
  resolve(directory, centre?.directory ?? `${name}.images`)

/** @throws StackError if a key or the disk cannot be read */
export function openImages(config: ProductConfig, directory: string, disk: Disk): Promise<DiskImages> {
  const trusted = config.centre?.trusted ?? config.signing?.trusted ?? []
  const keys = trusted.map(key => readPublicKey(key, directory))
  return DiskImages.open(disk, imagesFolder(config, directory), keys)
}

/** The arguments of `Node.start` for an incarnation. @throws StackError if the image and the own file conflict */
export async function incarnationArguments(
  features: Features,
  ownConfig: ProductConfig,
  images: DiskImages,
  { restart, crashes, memoryBytes }: Pick<Keeping, 'restart' | 'crashes' | 'memoryBytes'>,
  changeOwn = (file: Keeping['own']): void => void withOwnFile(ownConfig, file),
): Promise<{ config: ProductConfig; keeper: Keeping }> {
  const own = ownFileOf(ownConfig)
  return {
    config: await managedConfig(features, own, images.current, images),
    keeper: { own, images, restart, crashes, memoryBytes, changeOwn },
  }
}

export const trialOf = (images: DiskImages): string | null => (images.isOnTrial ? images.current!.id : null)

export class NodeSupervisor {
  private readonly options: NodeSupervisorOptions
  private readonly signal: AbortSignal
  private hasEverStarted = false
  private failures = 0
  private failedStarts = 0
  private crashes: readonly Crash[] = []
  /** The failure of the last incarnation, until the images have been changed for it. */
  private failure: Error | null = null

  /** @param signal - ends the node in order, and then the supervisor */
  constructor(options: NodeSupervisorOptions, signal: AbortSignal) {
    this.options = options
    this.signal = signal
  }

  /**
   * Resolves when the node has ended without a request to restart.
   * @throws StackError if the node has never started, and cannot start from its own file either
   */
  async run(): Promise<void> {
    const release = this.options.machine.hold()
    try {
      while (!this.signal.aborted && (await this.runOnce()));
    } finally {
      release()
    }
  }

  /** @returns whether another incarnation follows */
  private async runOnce(): Promise<boolean> {
    const { machine, events } = this.options
    let images: DiskImages
    try {
      images = await this.nextImages()
    } catch (error) {
      if (!this.hasEverStarted) throw error
      events.add('error', 'keeper.disk-failed', (error as Error).message)
      await this.pause()
      return true
    }
    const letNextStart = this.options.waitToStart && (await this.options.waitToStart(this.signal))
    if (this.signal.aborted) return false
    const hadImage = images.current !== null
    const since = machine.clock.now()
    const { hasStarted, restartReason, failure } = await this.watch(images, letNextStart)
    letNextStart?.()
    if (this.signal.aborted) return false
    if (machine.clock.now() - since >= STEADY_MS * 1_000) this.failures = 0
    // A change that the incarnation has begun must not run beside those of the next one.
    await images.close()
    this.failedStarts = hasStarted || !hadImage ? 0 : this.failedStarts + 1
    if (restartReason !== null) {
      events.add('info', 'keeper.restart', restartReason)
      return true
    }
    if (failure === null) return false
    if (!this.hasEverStarted && !hadImage) throw failure
    events.add('error', 'keeper.node-failed', failure.message)
    // An image that does not start on trial, or cuts the node off, is reported as refused.
    const isCutOff = failure instanceof StackError && failure.code === 'ERR_TIMED_OUT'
    if (!isCutOff && (hasStarted || !images.isOnTrial)) {
      const crash = { atMs: machine.wallMs(), reason: failure.message }
      this.crashes = [...this.crashes, crash].slice(-CRASHES_MAX)
    }
    this.failure = failure
    return true
  }

  /** Opens the images, and leaves one that has failed. */
  private async nextImages(): Promise<DiskImages> {
    const { config, directory, disk, events } = this.options
    const images = await openImages(config, directory, disk)
    for (const problem of images.problems) events.add('warn', 'keeper.image-refused', problem)
    const rollBack = async (reason: string): Promise<void> => {
      await images.goBack(reason, this.failure instanceof TrialTimeout ? 'cut-off' : 'other')
      const target = images.current === null ? "the node's own file" : `image ${images.current.id}`
      events.add('warn', 'keeper.went-back', `to ${target}: ${reason}`)
      this.failedStarts = 0
    }
    const { failure } = this
    if (failure !== null) {
      // While its upgrade is on trial, a confirmed image has not proven itself either.
      if (images.isOnTrial || images.current?.onTrial === true) await rollBack(failure.message)
      else if (this.failedStarts < FAILED_STARTS_MAX) await this.pause()
      else {
        images.bypassImage(failure.message)
        events.add('warn', 'keeper.image-set-aside', 'the image does not start: using the own file alone')
      }
      this.failure = null
    }
    if (!(await images.countStart())) await rollBack('the node ended three times during the trial')
    return images
  }

  private async watch(images: DiskImages, onStarted?: () => void): Promise<RunEnd> {
    const { catchUpMs, takeBackMs } = this.options.config.centre!
    // The follower goes back by itself after `takeBackMs`. This limit is for an image whose follower does not work.
    const trialMs = catchUpMs + 2 * takeBackMs
    const [stop, kill] = [new AbortController(), new AbortController()]
    const end: RunEnd = { hasStarted: false, restartReason: null, failure: null }
    let trial: string | null = null
    let cancel = (): void => {}
    const ask = (): void => {
      if (stop.signal.aborted) return
      cancel()
      cancel = this.schedule(STOP_MS, () => kill.abort())
      stop.abort()
    }
    const onTrial = (id: string | null): void => {
      if (id === trial || stop.signal.aborted) return
      trial = id
      cancel()
      if (id === null) return
      cancel = this.schedule(trialMs, () => {
        const text = `the node did not reach the centre within ${trialMs / 1_000} s`
        end.failure = new TrialTimeout('ERR_TIMED_OUT', text)
        ask()
      })
    }
    const control: RunControl = {
      stop: stop.signal,
      kill: kill.signal,
      crashes: this.crashes,
      onTrial,
      started: () => {
        end.hasStarted = this.hasEverStarted = true
        onStarted?.()
      },
      restart: reason => {
        if (!stop.signal.aborted) end.restartReason = reason
        ask()
      },
    }
    images.onChange = () => onTrial(trialOf(images))
    images.onChange()
    this.signal.addEventListener('abort', ask)
    try {
      await this.options.live(images, control)
    } catch (error) {
      end.failure ??= error instanceof Error ? error : new Error(String(error))
    }
    this.signal.removeEventListener('abort', ask)
    stop.abort()
    cancel()
    return end
  }

  private pause(): Promise<void> {
    const ms = backoff(PAUSE_MS_MIN, PAUSE_MS_MAX, this.failures++)
    return alarmOrAbort(ring => this.schedule(this.signal.aborted ? 0 : ms, ring), this.signal)
  }

  /** @returns a function that cancels the call */
  private schedule(ms: number, action: () => void): () => void {
    const { machine } = this.options
    const at = after(machine.clock.now(), milliseconds(ms))
    // A distant alarm rings early.
    const ring = (): void => {
      if (machine.clock.now() >= at) action()
      else alarm = machine.setAlarm(at, ring)
    }
    let alarm = machine.setAlarm(at, ring)
    return () => machine.cancelAlarm(alarm)
  }
}
