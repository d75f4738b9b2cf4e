/** A spawned program through all its runs. {@link LabProgram} has the rules. */
import { performance } from 'node:perf_hooks'
import { isPort } from '../../../stack/base/address/hosts.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { LabExecResult, LabProgram } from './lab-program.ts'
import type { LabSpawnOptions } from './program-options.ts'
import type { OutputMark, ProgramOutputs } from './program-output.ts'
import type { OwnedProgram, ProgramOwner } from './program-owner.ts'
import { ENDING_SIGNALS, formatExit, type ProgramRun, pause } from './program-run.ts'

/** Longest wait for a port or an output if the caller gives no signal, and for `ready`, in ms. */
const WAIT_MS = 30_000
const READY_MS = 60_000

export interface ProgramContext {
  readonly owner: ProgramOwner
  begin(): Promise<ProgramRun>
  /** Called for a run that has been closed. */
  forget(run: ProgramRun): void
}

interface ProgramWait {
  readonly signal?: AbortSignal | undefined
  readonly timeoutMs?: number
  /** Only output after this place counts, also that of later runs. */
  readonly since?: OutputMark | undefined
}

export class NodeProgram implements LabProgram, OwnedProgram {
  readonly node: string
  hasStarted = false
  private readonly title: string
  private readonly outputs: ProgramOutputs
  private readonly options: LabSpawnOptions
  private readonly context: ProgramContext
  private run!: ProgramRun
  /** The first port for which the caller has waited. It stands in for the option `ready`. */
  private port: number | undefined
  private isReady = false
  /** It is no longer a part of its node. */
  private isDetached = false
  private starting: Promise<void> | null = null
  /** The start of a process, which {@link close} must not overtake. */
  private spawning: Promise<unknown> = Promise.resolve()
  /** The first failure of an earlier run that no call has reported. */
  private unreported: unknown

  /** @param title - the command, for the node's status */
  constructor(
    node: string,
    title: string,
    outputs: ProgramOutputs,
    options: LabSpawnOptions,
    context: ProgramContext,
  ) {
    this.node = node
    this.title = title
    this.outputs = outputs
    this.options = options
    this.context = context
  }

  get pid(): number {
    return this.run.started.pid
  }

  get stdout(): string {
    return this.outputs.stdout.since(0).toString()
  }

  get stderr(): string {
    return this.outputs.stderr.since(0).toString()
  }

  /** @throws StackError if it does not become ready; nothing of it is then left */
  async startFirst(): Promise<void> {
    this.options.signal?.addEventListener('abort', this.detach)
    try {
      await this.runOnce(() => this.context.owner.add(this))
      this.hasStarted = true
    } catch (error) {
      await this.close().catch(() => {})
      throw error
    }
  }

  async ensureRunning(turn: Promise<unknown>): Promise<void> {
    if (this.starting !== null) return await this.starting
    const { run } = this
    // Whether it leaves its node depends on how it has ended.
    if (run.isGone && !run.started.wasKilledByFault()) await run.exited
    if (this.starting !== null || run !== this.run) return await this.ensureRunning(turn)
    if (this.isDetached || !(run.isGone || run.started.wasKilledByFault())) return
    await this.runOnce(async () => {
      await run.close().catch(error => (this.unreported ??= error))
      this.context.forget(run)
      await turn
    })
  }

  private runOnce(prepare: () => Promise<void>): Promise<void> {
    this.starting = prepare()
      .then(() => this.beginAndWait())
      .finally(() => (this.starting = null))
    return this.starting
  }

  private async beginAndWait(): Promise<void> {
    const { ready = this.port, readyTimeout: timeoutMs = READY_MS, signal } = this.options
    if (this.isDetached && this.hasStarted) return
    const spawned = this.context.begin().then(run => {
      this.run = run
      this.isReady = ready === undefined
      void run.exited.then(() => this.noteExit(run))
      return run
    })
    this.spawning = spawned.catch(() => {})
    const run = await spawned
    try {
      this.record()
      if (typeof ready === 'number') await this.untilListens(ready, { signal, timeoutMs })
      else if (ready !== undefined) await this.untilPrints(ready, { signal, timeoutMs })
      this.isReady = true
      this.record()
    } catch (error) {
      await run.end()
      // A program that was closed meanwhile does not fail the start of its node.
      if (!(this.isDetached && this.hasStarted)) throw error
    }
  }

  private noteExit(run: ProgramRun): void {
    const isServer = this.options.ready !== undefined || (this.port !== undefined && run.exit!.exitCode !== 0)
    try {
      if (isServer || run.started.wasKilledByFault()) this.record()
      else this.detach()
    } catch {
      // The lab's folder is going, or is full. A server's end shows without the record.
    }
  }

  private record(): void {
    if (this.isDetached) return
    const { exit, process } = this.run
    const problem = exit !== null ? formatExit(exit) : this.isReady ? null : 'is not ready yet'
    const server = (this.options.ready ?? this.port) === undefined ? null : process
    this.context.owner.record(this, { title: this.title, problem, server })
  }

  private readonly detach = (): void => {
    this.isDetached = true
    this.options.signal?.removeEventListener('abort', this.detach)
    this.context.owner.record(this, null)
  }

  wait(options?: { readonly signal?: AbortSignal }): Promise<LabExecResult> {
    return this.run.wait(options)
  }

  async waitForPort(port: number, { signal }: { readonly signal?: AbortSignal } = {}): Promise<void> {
    if (!isPort(port)) throw new StackError('ERR_BAD_ARGUMENT', `${port} is not a port`)
    await this.untilListens(port, { signal })
    this.port ??= port
    this.record()
  }

  waitForOutput(
    wanted: string | RegExp,
    { signal, onlyNew }: { readonly signal?: AbortSignal; readonly onlyNew?: boolean } = {},
  ): Promise<string> {
    const waiting = this.untilPrints(wanted, { signal, since: onlyNew ? this.outputs.mark() : undefined })
    // The caller awaits it only after its action, which may fail or take long.
    if (onlyNew) waiting.catch(() => {})
    return waiting
  }

  private untilListens(port: number, wait: ProgramWait): Promise<void> {
    return this.until(`listened on TCP port ${port}`, run => run.started.listens(port), wait)
  }

  private async untilPrints(wanted: string | RegExp, wait: ProgramWait): Promise<string> {
    let found: string | undefined
    const isFound = ({ mark }: ProgramRun): boolean => {
      found = this.outputs.find(wanted, wait.since ?? mark)
      return found !== undefined
    }
    await this.until(`printed ${typeof wanted === 'string' ? `"${wanted}"` : wanted}`, isFound, wait)
    // A server may just have reported that it is ready.
    await this.run.started.settle()
    return found!
  }

  private async until(
    done: string,
    isDone: (run: ProgramRun) => boolean | Promise<boolean>,
    { signal, since, timeoutMs = signal === undefined ? WAIT_MS : Number.POSITIVE_INFINITY }: ProgramWait,
  ): Promise<void> {
    const deadline = performance.now() + timeoutMs
    for (;;) {
      const { run } = this
      const { exit } = run
      if (await isDone(run)) return
      const continues = since !== undefined && !this.isDetached && (run.isExitKnown || this.starting !== null)
      if (exit !== null && !continues) {
        signal?.throwIfAborted()
        run.isExitKnown = true
        const hint = exit.exitCode === 0 ? 'if it is a server, keep it in the foreground' : undefined
        throw run.error('ERR_HOST', `${formatExit(exit)} before it ${done}`, hint)
      }
      if (performance.now() > deadline)
        throw run.error('ERR_TIMED_OUT', `has not ${done} in ${timeoutMs / 1_000} s`)
      await pause(signal)
    }
  }

  kill(signal: NodeJS.Signals = 'SIGTERM'): void {
    this.run.kill(signal)
    if (this.options.ready === undefined && ENDING_SIGNALS.includes(signal)) this.detach()
  }

  async close(): Promise<void> {
    this.detach()
    await this.spawning
    // The first run may have failed to begin.
    const run: ProgramRun | undefined = this.run
    await run?.close().catch(error => (this.unreported ??= error))
    if (run !== undefined) this.context.forget(run)
    this.context.owner.remove(this)
    const { unreported } = this
    this.unreported = undefined
    if (unreported !== undefined) throw unreported
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
