/** The owner's side of `state/spawned-programs.ts`: it records this process's programs, and starts them on request. */
import { randomBytes } from 'node:crypto'
import { createServer, type Server, type Socket } from 'node:net'
import { join } from 'node:path'
import { clearInterval, setInterval } from 'node:timers'
import { serializeError } from '../../../stack/base/serialized-error.ts'
import { listenOnSocket } from '../../../stack/host/socket-file.ts'
import type { LabDirectory } from '../../state/lab-directory.ts'
import { recordOf } from '../../state/marks.ts'
import {
  OWNER_TIMEOUT_MS,
  type OwnerAnswer,
  recordSpawned,
  type SpawnedState,
} from '../../state/spawned-programs.ts'

/** Most characters of a call. */
const CALL_LENGTH_MAX = 1_000_000

export interface OwnedProgram {
  readonly node: string
  /** True once its first run has been ready. */
  readonly hasStarted: boolean
  /** Runs it unless it runs, and waits until it is ready. @param turn - must resolve before it runs */
  ensureRunning(turn: Promise<unknown>): Promise<void>
  close(): Promise<void>
}

interface OwnedEntry {
  readonly id: string
  /** The programs that were ready when this one was spawned. It may need them, so it starts after them again. */
  readonly dependencies: WeakSet<OwnedProgram>
}

export class ProgramOwner {
  private readonly directory: LabDirectory
  /** It is no longer than the name of a node's socket, whose length has been checked. */
  private readonly name = `owner-${randomBytes(6).toString('hex')}`
  /** In the order in which they were spawned. */
  private readonly programs = new Map<OwnedProgram, OwnedEntry>()
  private readonly server: Server = createServer(socket => this.accept(socket)).unref()
  private listening: Promise<void> | null = null
  private count = 0

  constructor(directory: LabDirectory) {
    this.directory = directory
  }

  async add(program: OwnedProgram): Promise<void> {
    const dependencies = new WeakSet([...this.programs.keys()].filter(({ hasStarted }) => hasStarted))
    this.programs.set(program, { id: `${this.name}-${this.count++}`, dependencies })
    this.listening ??= listenOnSocket(this.server, join(this.directory.path, this.name))
    await this.listening
  }

  /** @param state - null if the program is no longer a part of its node */
  record(program: OwnedProgram, state: SpawnedState | null): void {
    const entry = this.programs.get(program)
    if (entry === undefined) return
    const record = state && { ...state, owner: recordOf(process.pid)!, socket: this.name }
    recordSpawned(this.directory, program.node, entry.id, record)
  }

  remove(program: OwnedProgram): void {
    this.record(program, null)
    this.programs.delete(program)
  }

  private accept(socket: Socket): void {
    let call = ''
    const onData = (text: string): void => {
      call += text
      if (call.length > CALL_LENGTH_MAX) socket.destroy()
      else if (call.endsWith('\n')) void this.reply(socket.off('data', onData), call)
    }
    // A caller that has gone still gets its programs started.
    socket.on('error', () => {})
    socket.unref().setEncoding('utf8').on('data', onData)
  }

  private async reply(socket: Socket, call: string): Promise<void> {
    const heartbeat = setInterval(() => socket.write(' '), OWNER_TIMEOUT_MS / 10)
    const reply: OwnerAnswer = await this.startOn(call).then(
      () => ({}),
      error => ({ error: serializeError(error) }),
    )
    clearInterval(heartbeat)
    socket.end(JSON.stringify(reply))
  }

  private async startOn(call: string): Promise<void> {
    const nodes = new Set<string>(JSON.parse(call))
    const starts = new Map<OwnedProgram, Promise<void>>()
    for (const [program, { dependencies }] of this.programs) {
      if (!nodes.has(program.node)) continue
      const earlier = [...starts].flatMap(([other, start]) => (dependencies.has(other) ? start : []))
      starts.set(program, program.ensureRunning(Promise.allSettled(earlier)))
    }
    for (const end of await Promise.allSettled(starts.values()))
      if (end.status === 'rejected') throw end.reason
  }

  /** @returns the closing of each program */
  close(): Promise<void>[] {
    const closings = [...this.programs.keys()].map(program => program.close())
    void this.listening?.then(
      () => this.server.close(),
      () => {},
    )
    return closings
  }
}
