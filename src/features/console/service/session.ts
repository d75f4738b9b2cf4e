/** A terminal that several clients share. It goes on without them. */
import { StackError } from '../../../stack/base/errors.ts'
import type { PeerIdentity } from '../../../stack/transport/trust.ts'
import type { ConsoleClient } from './client.ts'
import type { ConsoleJoin, ListedConsole } from './protocol.ts'
import type { Terminal, TerminalEvents, TerminalSize } from './pty.ts'
import { RecentOutput } from './recent-output.ts'
import type { ConsoleRecorder } from './recorder.ts'
import { Transcript } from './transcript.ts'

/** Output of one session in a second. More waits, so that a flood cannot take the node's processor. */
const BYTES_PER_SECOND = 4 * 1024 * 1024
/** Seconds for which a program waits if all of its viewers are behind. */
const WAIT_SECONDS = 2
/** Seconds after which a program without viewers is ended. */
const DETACHED_SECONDS = 24 * 3_600

/** A shared terminal, or a command with pipes. */
export interface ConsoleSession {
  /** The identity that started it; null for a device, and without trust. */
  readonly owner: PeerIdentity | null
  /** Resolves once its processes have ended, and all is recorded. */
  readonly ended: Promise<void>
  describe(): ListedConsole
  /** Called each second. */
  tick?(): void
  /** Ends it by force; its clients get the reason. */
  stop(reason: StackError): void
}

export interface SharedSessionPlan {
  readonly name: string
  readonly kind: ListedConsole['kind']
  readonly owner: PeerIdentity | null
  readonly command?: readonly string[] | undefined
  /** @throws StackError */
  open(events: TerminalEvents): Terminal
}

interface Viewer {
  readonly isReadOnly: boolean
  size: TerminalSize | undefined
  /** Bytes that were dropped since it fell behind. */
  droppedBytes: number
}

export class SharedSession implements ConsoleSession {
  readonly owner: PeerIdentity | null
  readonly ended: Promise<void>
  hasEnded = false
  private readonly plan: SharedSessionPlan
  private readonly recorder: ConsoleRecorder
  private readonly terminal: Terminal
  private readonly transcript: Transcript
  private readonly viewers = new Map<ConsoleClient, Viewer>()
  private readonly recent = new RecentOutput()
  private readonly since: string
  private readonly ending = Promise.withResolvers<void>()
  private size: TerminalSize | null = null
  private bytesThisSecond = 0
  private waitedSeconds = 0
  private detachedSeconds = 0

  /** @throws StackError if the terminal cannot be opened */
  constructor(plan: SharedSessionPlan, recorder: ConsoleRecorder) {
    this.plan = plan
    this.owner = plan.owner
    this.recorder = recorder
    this.since = new Date(recorder.nowMs()).toISOString()
    this.ended = this.ending.promise
    this.transcript = new Transcript(recorder, {
      name: plan.name,
      command: plan.command,
      onWritten: () => this.pace(),
      onFailure: error => this.stop(error),
    })
    this.terminal = plan.open({
      onOutput: bytes => this.show(bytes),
      onWritable: () => {
        for (const client of this.viewers.keys()) client.setInputPaused(false)
      },
      onEnd: exitCode => this.end(exitCode ?? new StackError('ERR_DEVICE_GONE', `${plan.name} has hung up`)),
    })
  }

  describe(): ListedConsole {
    const users = [...this.viewers].map(([client, viewer]) => titleOf(client, viewer))
    return { name: this.plan.name, kind: this.plan.kind, since: this.since, people: users }
  }

  join(client: ConsoleClient, { watch, size }: ConsoleJoin): void {
    const viewer: Viewer = { isReadOnly: watch, size, droppedBytes: 0 }
    const { name, people } = this.describe()
    client.send({ type: 'ready' })
    if (this.plan.kind !== 'command')
      client.notice(`${name}: ${people.length === 0 ? 'you are alone' : `with ${people.join(', ')}`}`)
    client.write(this.recent.last())
    const title = titleOf(client, viewer)
    for (const other of this.viewers.keys()) other.notice(`${title} joined`)
    this.viewers.set(client, viewer)
    this.fit()
    this.transcript.mark(`${title} joined`)
    this.pace()
    client.on('input', bytes => {
      if (!watch && !this.terminal.write(bytes)) client.setInputPaused(true)
    })
    client.on('message', message => {
      if (message.type !== 'resize') return
      viewer.size = message.size
      this.fit()
    })
    client.on('drain', () => this.catchUp(client, viewer))
    client.on('done', () => this.leave(client, viewer))
  }

  private leave(client: ConsoleClient, viewer: Viewer): void {
    this.viewers.delete(client)
    const inputBytes = viewer.isReadOnly ? 0 : client.inputBytes
    this.recorder.recordBestEffort('leave', { console: this.plan.name, inputBytes }, client)
    if (this.hasEnded) return
    const text = `${titleOf(client, viewer)} left`
    this.transcript.mark(text)
    for (const other of this.viewers.keys()) other.notice(text)
    this.fit()
    this.pace()
    // The session may go on for weeks, but the hash of this visit belongs in the audit log now.
    if (this.viewers.size === 0) void this.transcript.cut()
  }

  /** Gives the terminal the largest size that fits all who may type. */
  private fit(): void {
    const sizes = [...this.viewers.values()].flatMap(({ isReadOnly, size }) =>
      isReadOnly ? [] : (size ?? []),
    )
    if (sizes.length === 0) return
    const columns = Math.min(...sizes.map(size => size.columns))
    const rows = Math.min(...sizes.map(size => size.rows))
    if (columns === this.size?.columns && rows === this.size.rows) return
    this.size = { columns, rows }
    this.terminal.resize(this.size)
    this.transcript.resize(this.size)
  }

  private show(bytes: Buffer): void {
    this.bytesThisSecond += bytes.length
    this.recent.add(bytes)
    this.transcript.output(bytes)
    for (const [client, viewer] of this.viewers)
      if (viewer.droppedBytes > 0 || client.isFarBehind) viewer.droppedBytes += bytes.length
      else client.write(bytes)
    this.pace()
  }

  private catchUp(client: ConsoleClient, viewer: Viewer): void {
    if (viewer.droppedBytes > 0) {
      const last = this.recent.last(viewer.droppedBytes)
      const skipped = viewer.droppedBytes - last.length
      if (skipped > 0) client.send({ type: 'notice', text: `too slow: ${skipped} bytes were skipped` })
      client.write(last)
      viewer.droppedBytes = 0
    }
    this.pace()
  }

  /** A program waits only for its fastest viewer, and not for long. A device would lose output, so it waits for none. */
  private pace(): void {
    const areAllFull = this.viewers.size > 0 && [...this.viewers.keys()].every(({ isFull }) => isFull)
    if (!areAllFull) this.waitedSeconds = 0
    const waits = areAllFull && this.plan.kind !== 'device' && this.waitedSeconds <= WAIT_SECONDS
    this.terminal.setPaused(waits || this.transcript.isBehind || this.bytesThisSecond >= BYTES_PER_SECOND)
  }

  tick(): void {
    this.bytesThisSecond = 0
    this.waitedSeconds++
    this.pace()
    this.detachedSeconds = this.viewers.size > 0 || this.plan.kind === 'device' ? 0 : this.detachedSeconds + 1
    if (this.detachedSeconds > DETACHED_SECONDS)
      this.stop(new StackError('ERR_TIMED_OUT', 'it had no viewer for a day'))
  }

  stop(reason: StackError): void {
    this.end(reason)
  }

  private end(outcome: number | StackError): void {
    if (this.hasEnded) return
    this.hasEnded = true
    for (const [client, viewer] of this.viewers) {
      this.catchUp(client, viewer)
      if (typeof outcome === 'number') client.end(outcome)
      else client.fail(outcome)
    }
    this.recorder.recordBestEffort('end', endDetail(this.plan.name, outcome))
    this.ending.resolve(Promise.all([this.terminal.close(), this.transcript.cut()]).then(() => {}))
  }
}

const titleOf = ({ name }: ConsoleClient, { isReadOnly }: Viewer): string =>
  isReadOnly ? `${name} (watching)` : name

/** The facts of a session's end, for the audit log. @param outcome - an exit code, or the reason */
export const endDetail = (name: string, outcome: number | StackError): Record<string, unknown> => ({
  console: name,
  ...(typeof outcome === 'number' ? { exitCode: outcome } : { reason: outcome.message }),
})
