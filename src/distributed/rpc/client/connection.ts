/** A client's channel: opened on demand, reopened with backoff when lost, and abandoned if that takes too long. */

import { StackError } from '../../../stack/base/errors.ts'
import { warnOfException } from '../../../stack/base/rethrow.ts'
import { after, type Duration } from '../../../stack/base/time.ts'
import { Timer } from '../../../stack/base/timers.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import type { RpcChannel } from '../channel/channel.ts'
import type { ClientSettings } from './options.ts'

/** Opens a channel to the server's current address. */
export interface ChannelSource {
  (): RpcChannel | Promise<RpcChannel>
  /** Called when no more channels are wanted. */
  readonly end?: () => void
  /** The server's address and port, for messages. */
  readonly place?: string
  /**
   * Examines each channel once it is open. No call is sent on it before the promise resolves. A rejection closes the
   * channel, and fails the calls that wait for it.
   */
  readonly check?: (channel: RpcChannel) => Promise<void>
}

/** A channel did not pass {@link ChannelSource.check}. */
export class FailedCheck extends StackError {}

/**
 * The callbacks of a connection's owner. Never called from within a method of {@link ClientConnection}, except
 * {@link ClientConnection.open} on a datagram channel.
 */
export interface ConnectionOwner {
  /** The channel is open: calls may be sent. */
  opened(): void
  readable(): void
  writable(): void
  /** An open channel was lost. It has already been closed. */
  lost(error: StackError): void
  /** The channel could not be opened. */
  failed(error: StackError): void
  /** See {@link RpcChannel.onTrouble}. */
  softError(error: StackError): void
  /** Whether a caller is waiting for the connection; if so, it is retried. */
  readonly isNeeded: boolean
}

type State = 'down' | 'opening' | 'up' | 'waiting' | 'closed'

export class ClientConnection {
  /** The channel, while it is up or opening. */
  channel: RpcChannel | null = null
  /** Why the channel last failed to open or was lost; null once it works again. */
  lastError: StackError | null = null
  private readonly runtime: Runtime
  private readonly source: ChannelSource
  private readonly settings: ClientSettings
  private readonly owner: ConnectionOwner
  private readonly timer: Timer
  private state: State = 'down'
  private backOffUs = 0
  /** Number of the current attempt to open a channel. A channel that arrives late from an earlier attempt is closed. */
  private attempt = 0

  constructor(runtime: Runtime, source: ChannelSource, settings: ClientSettings, owner: ConnectionOwner) {
    this.runtime = runtime
    this.source = source
    this.settings = settings
    this.owner = owner
    this.timer = new Timer(() => this.onTimer())
  }

  get isUp(): boolean {
    return this.state === 'up'
  }

  /** Starts opening a channel, unless one is already up or opening. */
  open(): void {
    if (this.state !== 'down') return
    this.state = 'opening'
    const attempt = ++this.attempt
    this.arm(this.settings.timeoutUs)
    let opened: RpcChannel | Promise<RpcChannel>
    try {
      opened = this.source()
    } catch (error) {
      return this.onSourceError(error)
    }
    if (!(opened instanceof Promise)) return this.attach(opened)
    opened.then(
      channel => {
        if (attempt === this.attempt && this.state === 'opening') this.attach(channel)
        else channel.abort()
      },
      error => {
        if (attempt === this.attempt && this.state === 'opening') this.onSourceError(error)
      },
    )
  }

  /** A persistent client hides its failed attempts, but an exception from the program's code may be a bug. */
  private onSourceError(thrown: unknown): void {
    const error = asStackError(thrown)
    if (error !== thrown && this.settings.persistent && error.message !== this.lastError?.message)
      warnOfException(
        'rpc.connect-failed',
        `an RPC client tries to connect again after an exception: ${error.message}`,
      )
    this.onOpenFailed(error)
  }

  private attach(channel: RpcChannel): void {
    const { owner } = this
    this.channel = channel
    channel.onClosed = error => this.onDown(error ?? closedByServerError())
    channel.onTrouble = error => owner.softError(error)
    channel.onWritable = () => owner.writable()
    if (channel.isOpen) this.checkChannel(channel)
    else channel.onOpen = () => this.checkChannel(channel)
  }

  private checkChannel(channel: RpcChannel): void {
    const { check } = this.source
    if (check === undefined) return this.onUp()
    check(channel).then(
      () => this.channel === channel && this.onUp(),
      cause => {
        const { code, message, hint } = asStackError(cause)
        if (this.channel === channel)
          this.onOpenFailed(
            new FailedCheck(code, message, { cause, ...(hint === undefined ? {} : { hint }) }),
          )
      },
    )
  }

  private onUp(): void {
    this.state = 'up'
    this.runtime.timers.cancel(this.timer)
    // On a datagram channel, only a reply proves that the server is there.
    if (this.channel!.isStream) this.lastError = null
    this.channel!.onReadable = () => this.owner.readable()
    this.owner.opened()
  }

  /**
   * Resets the backoff once the server has replied. A server that only accepts and drops connections is still retried
   * with backoff.
   */
  resetBackOff(): void {
    this.backOffUs = 0
    this.lastError = null
  }

  private onDown(error: StackError): void {
    if (this.state === 'opening') return this.onOpenFailed(error)
    this.drop()
    this.state = 'down'
    this.lastError = error
    this.owner.lost(error)
    this.retry(this.backOffUs)
  }

  private onOpenFailed(error: StackError): void {
    this.drop()
    this.lastError = error
    this.state = 'down'
    this.owner.failed(error)
    this.retry(Math.max(this.backOffUs, this.settings.reconnectUs))
  }

  private retry(us: number): void {
    const { settings, owner, runtime } = this
    // The owner's callback may have closed the connection or started another call.
    if (this.state !== 'down' || !owner.isNeeded) return
    this.backOffUs = Math.min(settings.reconnectMaxUs, Math.max(settings.reconnectUs, 2 * us))
    if (us === 0) return this.open()
    this.state = 'waiting'
    this.arm(us * (0.75 + runtime.identity.unit() / 2))
  }

  private onTimer(): void {
    if (this.state === 'waiting') {
      this.state = 'down'
      if (this.owner.isNeeded) this.open()
    } else if (this.state === 'opening') {
      this.onOpenFailed(new StackError('ERR_TIMED_OUT', 'the connection could not be made in time'))
    }
  }

  /** Reopens the channel because the server has moved. */
  reconnect(error: StackError): void {
    if (this.state === 'up') this.onDown(error)
  }

  /** Whether the channel's certificates are out of date. */
  get isStale(): boolean {
    return this.channel?.seal?.isStale === true
  }

  /** Gives up the channel, which must be up, but leaves it open. */
  detach(): RpcChannel {
    const channel = this.channel!
    this.channel = null
    this.state = 'down'
    clearCallbacks(channel)
    return channel
  }

  private drop(): void {
    const { channel } = this
    this.channel = null
    this.attempt++
    if (channel === null) return
    clearCallbacks(channel)
    channel.abort()
  }

  private arm(us: number): void {
    if (us === Number.POSITIVE_INFINITY) return this.runtime.timers.cancel(this.timer)
    this.runtime.timers.arm(this.timer, after(this.runtime.clock.now(), us as Duration))
  }

  /** Closes permanently. Messages already sent still go out. */
  close(): void {
    const { channel } = this
    this.state = 'closed'
    this.source.end?.()
    this.channel = null
    this.runtime.timers.cancel(this.timer)
    if (channel === null) return
    clearCallbacks(channel)
    channel.close()
  }
}

function clearCallbacks(channel: RpcChannel): void {
  channel.onOpen = null
  channel.onReadable = null
  channel.onWritable = null
  channel.onClosed = null
  channel.onTrouble = null
}

function closedByServerError(): StackError {
  return new StackError('ERR_CONN_RESET', 'the server ended the connection')
}

function asStackError(error: unknown): StackError {
  if (error instanceof StackError) return error
  const text = error instanceof Error ? error.message : String(error)
  return new StackError('ERR_HOST', text, { cause: error })
}
