/**
 * The IPC port's acceptor: accepts programs as they connect. A process with no file descriptor left cannot even refuse
 * a client, so the acceptor keeps one in reserve for that.
 */

import { closeSync, openSync } from 'node:fs'
import { backoff } from '../../base/delay.ts'
import { StackError } from '../../base/errors.ts'
import { errorSummary } from '../../base/serialized-error.ts'
import { ERRNO, errnoName } from '../../host/host-error.ts'
import { DESC_WORDS, POLL_READABLE, type Shim } from '../../host/shim.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { REFUSED } from '../protocol.ts'

export const BACKLOG = 64
/** First and longest pause before another try when no client can be accepted. */
const PAUSE_MS = 50
const PAUSE_MS_MAX = 2_000
/** Errors of accept(2) that concern only this client. */
const TRANSIENT_ERRNOS: readonly number[] = [ERRNO.ECONNABORTED, ERRNO.EINTR, ERRNO.EPROTO, ERRNO.EPERM]

interface AcceptorContext {
  readonly runtime: Runtime
  readonly shim: Shim
  readonly arenaId: number
}

export class IpcAcceptor {
  private readonly context: AcceptorContext
  private readonly fd: number
  private readonly onAccept: (fd: number) => void
  private readonly onRefused: () => void
  private readonly port: number
  private spareFd: number | null
  /** No client could be accepted, and this has been logged. */
  private isFailing = false
  private failures = 0
  private timer: NodeJS.Timeout | null = null
  private closed = false

  /**
   * @param fd - a listening socket, owned by the acceptor from now on
   * @param enter - takes a program's socket
   * @param refused - called for each program that was refused for want of a descriptor
   * @throws StackError `ERR_HOST`
   */
  constructor(context: AcceptorContext, fd: number, enter: (fd: number) => void, refused: () => void) {
    const { shim, arenaId } = context
    this.context = context
    this.fd = fd
    this.onAccept = enter
    this.onRefused = refused
    this.port = shim.attach(fd, arenaId, new Int32Array(DESC_WORDS), new Float64Array(1), () =>
      this.acceptAll(),
    )
    if (this.port < 0) {
      shim.fdClose(fd)
      throw new StackError('ERR_HOST', `cannot wait for programs (${errnoName(-this.port)})`)
    }
    this.spareFd = openSpareFd()
    shim.pollStart(this.port, POLL_READABLE)
  }

  private acceptAll(): void {
    for (let i = 0; i < BACKLOG && !this.closed; i++) {
      const fd = this.context.shim.unixAccept(this.fd)
      if (fd >= 0) this.admit(fd)
      else if (fd === -ERRNO.EAGAIN) return
      else if (!TRANSIENT_ERRNOS.includes(-fd) && !this.refuse(-fd)) return this.pause()
    }
  }

  private admit(fd: number): void {
    if (this.isFailing) {
      this.isFailing = false
      this.spareFd ??= openSpareFd()
      this.context.runtime.event('info', 'ipc.accepts-again', 'programs can attach again')
    }
    this.failures = 0
    this.onAccept(fd)
  }

  /** Refuses a client after accept failed. @returns false if even refusing is impossible */
  private refuse(errno: number): boolean {
    const { runtime, shim } = this.context
    const name = errnoName(errno)
    const isOutOfFds = errno === ERRNO.EMFILE || errno === ERRNO.ENFILE
    const reason = isOutOfFds ? 'the node has no file descriptor left' : 'the node cannot accept programs'
    const hint = isOutOfFds ? 'raise the limit of its process (ulimit -n), or have it do less' : null
    if (!this.isFailing) {
      this.isFailing = true
      const advice = hint === null ? '' : `; ${hint}`
      runtime.event('warn', 'ipc.cannot-accept', `${reason} (${name}): no program can attach${advice}`)
    }
    if (!isOutOfFds || this.spareFd === null) return false
    closeSync(this.spareFd)
    this.spareFd = null
    const fd = shim.unixAccept(this.fd)
    if (fd >= 0) {
      sendRefusal(
        this.context,
        fd,
        new StackError('ERR_BUSY', `${reason} (${name})`, hint === null ? {} : { hint }),
      )
      this.onRefused()
    }
    this.spareFd = openSpareFd()
    return fd >= 0 || fd === -ERRNO.EAGAIN
  }

  /** Stops polling: waiting clients stay in the backlog, and the poll would report them again and again. */
  private pause(): void {
    const { shim } = this.context
    shim.pollStop(this.port)
    const pauseMs = backoff(PAUSE_MS, PAUSE_MS_MAX, this.failures++)
    this.timer = setTimeout(() => {
      this.timer = null
      this.spareFd ??= openSpareFd()
      shim.pollStart(this.port, POLL_READABLE)
    }, pauseMs).unref()
  }

  close(): void {
    if (this.closed) return
    this.closed = true
    if (this.timer !== null) clearTimeout(this.timer)
    this.context.shim.detach(this.port)
    if (this.spareFd !== null) closeSync(this.spareFd)
  }
}

/** @returns null if no file descriptor is left */
function openSpareFd(): number | null {
  try {
    return openSync('/dev/null', 'r')
  } catch {
    return null
  }
}

/** Sends a refusal without reading the greeting, and closes. @param fd - a connected socket, consumed */
function sendRefusal({ shim, arenaId }: AcceptorContext, fd: number, error: StackError): void {
  const desc = new Int32Array(DESC_WORDS + 3)
  const port = shim.attach(fd, arenaId, desc, new Float64Array(1), () => {})
  if (port < 0) {
    shim.fdClose(fd)
    return
  }
  const text = Buffer.from(JSON.stringify(errorSummary(error)))
  const frame = Buffer.concat([Buffer.from(Int32Array.of(0, REFUSED, text.length, 0).buffer), text])
  shim.sendDescriptor(fd, -1)
  shim.pin(port, 1, frame)
  desc.set([1, 0, frame.length], DESC_WORDS)
  shim.streamWrite(port, DESC_WORDS, 1)
  shim.detach(port)
}
