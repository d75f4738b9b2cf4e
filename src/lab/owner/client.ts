/** The caller's end of the channel to a lab's owner. */
import type { Duplex } from 'node:stream'
import { clearTimeout, setTimeout } from 'node:timers'
import type { Features } from '../../node/features.ts'
import { unlessAborted } from '../../stack/base/delay.ts'
import { StackError } from '../../stack/base/errors.ts'
import { deserializeError } from '../../stack/base/serialized-error.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { VerdictError } from '../../stack/base/verdict-rules.ts'
import { tryShim } from '../../stack/host/shim.ts'
import { AgentChannel } from '../machines/channel.ts'
import { readMessages, send } from '../machines/messages.ts'
import { removeLab } from '../netns/remove.ts'
import { readSummary } from '../state/journal.ts'
import { LabDirectory } from '../state/lab-directory.ts'
import { isAlive } from '../state/marks.ts'
import type { HoldRequest } from './hold.ts'
import { OwnerProcess } from './owner-process.ts'
import { BYTES_PREFIX, type OwnerReply, type OwnerRequest } from './protocol.ts'
import type { HoldNotice } from './server.ts'
import { removeVersionFiles } from './version-files.ts'

type Calls = typeof import('./calls.ts')
type OwnerResult<Name extends keyof Calls> = Awaited<ReturnType<Calls[Name]>>

/** Time for the owner to remove its lab, in ms. After that it is killed, and this process removes the lab. */
const END_MS = 60_000
/** Time in ms after which an owner that has not ended gets SIGTERM. If a module has stalled it, its monitor ends it. */
const SIGTERM_MS = 1_000

export interface OwnerCallOptions {
  /** Aborts the call in the owner, and rejects at once with the signal's reason. */
  readonly signal?: AbortSignal | undefined
  /** Aborts the call in the owner, but still waits for its outcome. */
  readonly stop?: AbortSignal | undefined
  /** Receives the values of the call's `notify`. */
  readonly onNotice?: (update: never) => void
  /** True if this process may exit during the call. {@link OwnerClient.waitFor} prevents that for a while. */
  readonly isBackground?: boolean
}

export class OwnerClient {
  private readonly features: Features
  readonly directory: LabDirectory
  /** Reasons why a part of the lab does not work as usual. */
  readonly warnings: string[] = []
  private readonly request: HoldRequest
  private readonly process: OwnerProcess
  private readonly channel: AgentChannel
  private readonly ending = new AbortController()
  private readonly isUp: Promise<void>
  /** Settles when the lab and its owner are gone. */
  private readonly exited: Promise<Verdict>
  /** The id in the lab's journal; null until the lab is up. */
  private id: string | null = null
  private hasExited = false
  private waitCount = 0
  private streamCount = 0

  /** If it rejects, the lab and the owner are gone. */
  static async start(features: Features, request: HoldRequest, signal?: AbortSignal): Promise<OwnerClient> {
    signal?.throwIfAborted()
    const client = new OwnerClient(features, request)
    try {
      await client.waitFor(Promise.race([client.isUp, client.exited]), signal)
      if (client.hasExited) throw client.endedError()
      return client
    } catch (error) {
      await client.close().catch(() => {})
      throw error
    }
  }

  private constructor(features: Features, request: HoldRequest) {
    this.features = features
    this.request = request
    this.directory = new LabDirectory(request.topology.name)
    this.process = new OwnerProcess(request)
    const { socket, ended } = this.process
    this.channel = new AgentChannel(socket, socket)
    const closed = this.channel.run(null)
    // Without root the owner is two processes. The inner one removes the lab if the outer one dies.
    void ended.then(() => socket.end())
    const { promise: isUp, resolve: onUp } = Promise.withResolvers<void>()
    this.isUp = isUp
    const onNotice = (update: HoldNotice): void => {
      if ('warning' in update) return void this.warnings.push(update.warning)
      this.id = update.id
      onUp()
    }
    const held = this.exchange('hold', request, { stop: this.ending.signal, onNotice }) as Promise<Verdict>
    this.exited = held.finally(async () => {
      this.hasExited = true
      socket.end()
      await Promise.all([closed, ended])
      if (this.ownsLab) await this.removeLeftovers()
    })
    this.exited.catch(() => {})
  }

  /** False if the owner has only attached to a running lab, and leaves it up. */
  get ownsLab(): boolean {
    return this.request.source !== null
  }

  /** True once the lab is ending, for whatever reason. */
  get isClosed(): boolean {
    return this.hasExited || this.ending.signal.aborted
  }

  /** Rejects as {@link call} does if the lab has ended. */
  async checkOpen(): Promise<void> {
    if (this.isClosed) throw await this.closedReason()
  }

  /**
   * Runs a function of `calls.ts` in the owner.
   * @throws the call's error; StackError `ERR_STREAM_CLOSED` if the lab was closed, `ERR_HANGUP` if it ended otherwise
   */
  async call<Name extends keyof Calls>(
    name: Name,
    argument: Parameters<Calls[Name]>[1],
    options: OwnerCallOptions = {},
  ): Promise<OwnerResult<Name>> {
    const { signal, isBackground } = options
    signal?.throwIfAborted()
    if (this.isClosed) throw await this.closedReason()
    const outcome = this.exchange(name, argument, options) as Promise<OwnerResult<Name>>
    return await (isBackground ? unlessAborted(outcome, signal) : this.waitFor(outcome, signal))
  }

  /**
   * Opens a stream of bytes in both directions, with flow control. Pass `id` in the argument of a call, which gets the
   * other end from `OwnerContext.stream`. If the owner dies, the stream just ends, and the call rejects.
   */
  openStream(): { readonly id: number; readonly stream: Duplex } {
    const id = ++this.streamCount
    return { id, stream: this.channel.open(BYTES_PREFIX + id) }
  }

  /** Keeps this process alive until `work` settles. An idle lab does not, so a forgotten one cannot hang a test. */
  async waitFor<T>(work: Promise<T>, signal?: AbortSignal): Promise<T> {
    if (this.waitCount++ === 0) this.process.setReferenced(true)
    try {
      return await unlessAborted(work, signal)
    } finally {
      if (--this.waitCount === 0) this.process.setReferenced(false)
    }
  }

  /** Ends the lab and the owner. It may be called again. @returns the lab's last verdict */
  async close(): Promise<Verdict> {
    this.ending.abort()
    const reminder = setTimeout(() => this.process.terminate(), SIGTERM_MS)
    const limit = setTimeout(() => this.process.kill(), END_MS)
    try {
      return await this.waitFor(this.exited)
    } finally {
      clearTimeout(reminder)
      clearTimeout(limit)
    }
  }

  private async exchange(name: string, argument: unknown, options: OwnerCallOptions): Promise<unknown> {
    const stream = this.channel.open(name)
    const abort = (): void => void stream.end()
    const signals = [options.signal, options.stop].filter(signal => signal !== undefined)
    send<OwnerRequest>(stream, { argument })
    for (const signal of signals) signal.addEventListener('abort', abort)
    if (options.stop?.aborted) abort()
    try {
      for await (const reply of readMessages<OwnerReply>(stream)) {
        if ('news' in reply) options.onNotice?.(reply.news as never)
        else if (reply.error === undefined) return reply.result
        else throw name !== 'hold' && this.isClosed ? this.endedError() : errorOf(reply)
      }
    } finally {
      for (const signal of signals) signal.removeEventListener('abort', abort)
      stream.destroy()
    }
    throw name === 'hold' ? await this.diedError() : await this.closedReason()
  }

  private async closedReason(): Promise<unknown> {
    if (this.ending.signal.aborted) return this.endedError()
    return await this.waitFor(this.exited).then(
      () => this.endedError(),
      error => error,
    )
  }

  private endedError(): StackError {
    const { lab } = this.directory
    return this.ending.signal.aborted
      ? new StackError('ERR_STREAM_CLOSED', `the lab ${lab} is closed`, {
          hint: 'await each call before the lab goes out of scope',
        })
      : new StackError('ERR_HANGUP', `the lab ${lab} was ended by "putnext lab down" or by a signal`)
  }

  private async diedError(): Promise<StackError> {
    const exitText = await this.process.ended
    const message = `the process that held the lab ${this.directory.lab} has ended with ${exitText}`
    return new StackError('ERR_HANGUP', `${message}\n${this.process.output}`.trimEnd())
  }

  /** Removes the lab of an owner that has died, but not another lab of the same name. */
  private async removeLeftovers(): Promise<void> {
    const { id, up, owner } = readSummary(this.directory.journal)
    const isSameLab = this.id === null ? !up && owner !== null && !isAlive(owner) : id === this.id
    if (!isSameLab) return
    await removeLab(this.features, this.directory, tryShim())
    if (this.request.isTemporary) removeVersionFiles(this.request.topology)
  }
}

function errorOf({ error, verdict }: OwnerReply): Error {
  if (verdict === undefined) return deserializeError(error!)
  const { code, message, hint } = error!
  return new VerdictError(verdict, code, message, hint === undefined ? {} : { hint })
}
