/** Starts, queries and stops the processes of a measurement in their namespaces. */
import { type ChildProcess, fork, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as setTimeoutOf } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import type { NodeConfigInput } from '../../../node/config/config.ts'
import { ControlClient } from '../../../node/control/client.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { insideNamespace } from '../../../stack/host/namespace.ts'
import { compiledFile } from '../../../stack/host/package-path.ts'
import type { EndOptions, EndRequest, EndUsage } from '../end/end-types.ts'
import { type CopiesByPlace, copiesByPlace } from './copy-counts.ts'
import {
  type Arm,
  type ArmProcess,
  during,
  type LoadTimes,
  requireSameDigest,
  TIMEOUT_MS,
} from './harness.ts'
import type { HeapState } from './heap.ts'
import { toGbitPerSecond } from './loads.ts'
import { describeExit, type PeerProgram, type PeerSite, peerPath, spawnIn } from './peers.ts'
import { type End, pinProcess } from './placement.ts'

/** V8 shrinks a process that has been idle for some seconds, as an arm is while the others have their turn. */
const NO_MEMORY_REDUCER = '--no-memory-reducer'

const START_TIMEOUT_MS = 15_000
const END_TIMEOUT_MS = 5_000
const STDERR_TAIL_BYTES = 2_000

export abstract class BenchProcess implements ArmProcess {
  protected child: ChildProcess | null = null
  private stderrText = ''
  private ended: Promise<void> = Promise.resolve()

  get pid(): number {
    return this.child!.pid!
  }

  abstract start(): Promise<void>

  protected adopt(child: ChildProcess): ChildProcess {
    this.child = child
    this.stderrText = ''
    child.stderr?.setEncoding('utf8').on('data', chunk => {
      this.stderrText = (this.stderrText + chunk).slice(-STDERR_TAIL_BYTES)
    })
    return child
  }

  /** Awaits `wanted`. @throws StackError `ERR_HOST` with the process's output if it exits or times out first */
  protected async raceExit<T>(wanted: Promise<T>, timeoutMs = START_TIMEOUT_MS): Promise<T> {
    const controller = new AbortController()
    const { signal } = controller
    const fail = (text: string): never => {
      const output = this.stderrText.trim() || 'it said nothing'
      throw new StackError('ERR_HOST', `a process of the measurement ${text}: ${output}`)
    }
    const ended = once(this.child!, 'exit', { signal }).then(([code, by]) => fail(describeExit(code, by)))
    const late = once(AbortSignal.timeout(timeoutMs), 'abort', { signal }).then(() => fail('does not answer'))
    const all = [wanted, ended, late]
    try {
      return await (Promise.race(all) as Promise<T>)
    } finally {
      for (const each of all) each.catch(() => {})
      controller.abort()
    }
  }

  /** Asks the process to exit, and kills it if it does not. Does nothing if it is not running. */
  stop(): Promise<unknown> {
    if (this.child !== null) this.ended = endChild(this.child)
    this.child = null
    return this.ended
  }
}

/** Signals a child process, and kills it if it does not exit in time. Does nothing if it has already exited. */
export async function endChild(child: ChildProcess, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return
  const ended = once(child, 'exit')
  child.kill(signal)
  const timer = setTimeout(() => child.kill('SIGKILL'), END_TIMEOUT_MS)
  await ended
  clearTimeout(timer)
}

/** A process that answers requests over its message channel. */
abstract class IpcProcess<Question extends object | string> extends BenchProcess {
  /** @throws StackError `ERR_HOST` with the process's output */
  async ask<T>(request: Question, timeoutMs = START_TIMEOUT_MS): Promise<T> {
    if (this.child === null) throw new StackError('ERR_HOST', 'a process of the measurement was stopped')
    const reported = this.nextReply(timeoutMs)
    this.child.send(request)
    return (await reported) as T
  }

  protected async nextReply(timeoutMs = START_TIMEOUT_MS): Promise<unknown> {
    const [reply] = (await this.raceExit(once(this.child!, 'message'), timeoutMs)) as [
      { readonly value?: unknown; readonly error?: string },
    ]
    if (reply.error === undefined) return reply.value
    throw new StackError('ERR_HOST', `an end of the measurement: ${reply.error}`)
  }
}

/** Runs a program of `dist/`, with its options as the only argument. */
export class MeasuringProcess<Question extends object> extends IpcProcess<Question> {
  private readonly peerSite: PeerSite | null
  private readonly program: string
  private readonly options: object
  private readonly startTimeoutMs: number
  /** Further options for Node.js. */
  flags: readonly string[] = []
  /** Derives the program's variables from those of this process, at each start. */
  environment = (inherited: NodeJS.ProcessEnv): NodeJS.ProcessEnv => inherited

  /** @param peerSite - null for this process's namespace */
  constructor(
    peerSite: PeerSite | null,
    program: string,
    options: object,
    startTimeoutMs = START_TIMEOUT_MS,
  ) {
    super()
    this.peerSite = peerSite
    this.program = program
    this.options = options
    this.startTimeoutMs = startTimeoutMs
  }

  async start(): Promise<void> {
    const { peerSite, program, options } = this
    const begin = (): ChildProcess =>
      fork(compiledFile(program), [JSON.stringify(options)], {
        execArgv: [...process.execArgv, NO_MEMORY_REDUCER, ...this.flags],
        env: this.environment(process.env),
        stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
      })
    const child = this.adopt(
      peerSite === null ? begin() : insideNamespace(peerSite.shim, peerSite.namespace, begin),
    )
    await this.nextReply(this.startTimeoutMs)
    if (peerSite?.end !== undefined) pinProcess(peerSite.end, child.pid!)
  }
}

/** Runs `src/entry/bench-end.ts`: a Putnext stack, or Node on kernel sockets. */
export class EndProcess extends MeasuringProcess<EndRequest> {
  constructor(peerSite: PeerSite | null, options: EndOptions) {
    super(peerSite, 'bench/end.js', options)
  }
}

/** A third-party server that reports readiness in its log file. */
export class LoggingProcess extends BenchProcess {
  private readonly peerSite: PeerSite
  private readonly command: readonly string[]
  private readonly ready: { readonly file: string; readonly text: string }

  constructor(
    peerSite: PeerSite,
    command: readonly string[],
    ready: { readonly file: string; readonly text: string },
  ) {
    super()
    this.peerSite = peerSite
    this.command = command
    this.ready = ready
  }

  async start(): Promise<void> {
    const [program = '', ...args] = this.command
    const { file, text } = this.ready
    rmSync(file, { force: true })
    this.adopt(spawnIn(this.peerSite, program, args, { stdio: ['ignore', 'ignore', 'pipe'] }))
    let isWaiting = true
    const isReady = async (): Promise<void> => {
      while (isWaiting && !(existsSync(file) && readFileSync(file, 'utf8').includes(text)))
        await setTimeoutOf(50)
    }
    await this.raceExit(isReady()).finally(() => {
      isWaiting = false
    })
  }
}

/** The node's counters since it started. */
interface NodeTotals {
  readonly copies: CopiesByPlace
  /** Number of datagrams delivered to an endpoint. */
  readonly datagramsIn: number
}

/** File descriptor on which the node reports readiness. Descriptor 3 is the probe's channel. */
const READY_FD = 4

interface NodeProcessOptions {
  /** The keys of a node file, which may be those of a feature. */
  readonly config: Omit<NodeConfigInput, 'services'> & { readonly services?: object | undefined }
  /** Directory for the node's configuration and control socket. */
  readonly directory: string
  /** Path of the CLI entry file. Default: this package's. */
  readonly program?: string
  /** Pins the node to the processor of this end. By default the scheduler decides. */
  readonly end?: End
  /** The namespace to run in; this process's by default. */
  readonly peerSite?: PeerSite
}

/** A real `putnext node run` with its control port, and a preloaded probe that reports heap usage. */
export class NodeProcess extends IpcProcess<'now' | 'collected'> {
  private readonly options: NodeProcessOptions
  readonly control: ControlClient

  constructor(options: NodeProcessOptions) {
    super()
    this.options = options
    this.control = new ControlClient(join(options.directory, 'node.sock'))
  }

  async start(): Promise<void> {
    const { config, directory, program = compiledFile('cli/main.js'), end, peerSite } = this.options
    const file = join(directory, 'node.yaml')
    // JSON is YAML, too.
    writeFileSync(file, JSON.stringify({ ...config, control: this.control.path }))
    const probe = pathToFileURL(compiledFile('bench/node-probe.js')).href
    const args = ['--import', probe, program, 'node', 'run', file, '--quiet', `--ready-fd=${READY_FD}`]
    const stdio = ['ignore', 'ignore', 'pipe', 'ipc', 'pipe'] as const
    const begin = (): ChildProcess =>
      spawn(process.execPath, [NO_MEMORY_REDUCER, ...args], { stdio: [...stdio] })
    const child = this.adopt(
      peerSite === undefined ? begin() : insideNamespace(peerSite.shim, peerSite.namespace, begin),
    )
    await this.raceExit(once(child.stdio[READY_FD] as NodeJS.ReadableStream, 'data'))
    if (end !== undefined) pinProcess(end, child.pid!)
  }

  heap(request: 'now' | 'collected'): Promise<HeapState> {
    return this.ask(request)
  }

  /** Reads the totals from the control port. The reply itself leaves garbage on the node's heap. */
  async totals(): Promise<NodeTotals> {
    const metrics = await this.control.metrics()
    const { udp } = await this.control.counters()
    return { copies: copiesByPlace(metrics), datagramsIn: udp?.['datagrams-in'] ?? Number.NaN }
  }

  async tcpCounters(): Promise<Readonly<Record<string, number>>> {
    return (await this.control.counters()).tcp ?? {}
  }
}

/**
 * A `native-shims/bench` peer that prints `{"ready":true}` and runs until stopped, or another program that prints a
 * line.
 */
export class PeerProcess extends BenchProcess {
  private readonly peerSite: PeerSite | null
  private readonly command: string
  private readonly args: readonly string[]
  private readonly ready: () => void
  private reported = ''

  /** @param ready - called once the peer is running and any device it creates exists */
  constructor(
    peerSite: PeerSite | null,
    name: PeerProgram | 'iperf3' | 'node',
    args: readonly string[],
    ready = (): void => {},
  ) {
    super()
    this.peerSite = peerSite
    this.command = name === 'node' ? process.execPath : name === 'iperf3' ? name : peerPath(name)
    this.args = args
    this.ready = ready
  }

  async start(): Promise<void> {
    const child = this.adopt(
      spawnIn(this.peerSite, this.command, this.args, { stdio: ['ignore', 'pipe', 'pipe'] }),
    )
    this.reported = ''
    const line = new Promise<void>((resolve, reject) => {
      child.on('error', reject)
      child.stdout!.setEncoding('utf8').on('data', chunk => {
        this.reported += chunk
        if (this.reported.includes('\n')) resolve()
      })
    })
    await this.raceExit(line)
    if (this.reported.startsWith('{') && !this.reported.includes('"ready":true'))
      throw new StackError('ERR_HOST', `${this.command}: ${this.reported.trim()}`)
    this.ready()
  }

  /**
   * Sends SIGUSR1 to a peer that then works and reports.
   * @returns its next line of JSON @throws StackError `ERR_HOST` if it fails or times out
   */
  async requestReport<T = Record<string, number>>(timeoutMs?: number): Promise<T> {
    const { child, command } = this
    if (child === null) throw new StackError('ERR_HOST', 'a process of the measurement was stopped')
    // A peer writes each line at once.
    const line = once(child.stdout!, 'data')
    child.kill('SIGUSR1')
    const reported = JSON.parse((await this.raceExit(line, timeoutMs))[0])
    if (reported.error === undefined) return reported
    throw new StackError('ERR_HOST', `${command}: ${reported.error}`)
  }

  /** @returns the peer's last line of JSON, or null if it printed none */
  override async stop(): Promise<Record<string, unknown> | null> {
    await super.stop()
    const last = this.reported.trim().split('\n').at(-1) ?? ''
    return last.startsWith('{') && !last.includes('"ready"')
      ? (JSON.parse(last) as Record<string, unknown>)
      : null
  }
}

/** Another project's server that does not report when it is ready. `stop` kills it. */
export class DaemonProcess implements ArmProcess {
  private readonly spawn: () => ChildProcess
  private child: ChildProcess | null = null

  constructor(site: PeerSite, program: string, args: readonly string[]) {
    this.spawn = () => spawnIn(site, program, args, { stdio: 'ignore' })
  }

  get pid(): number {
    return this.child!.pid!
  }

  async start(): Promise<void> {
    this.child = this.spawn()
  }

  async stop(): Promise<void> {
    if (this.child !== null) await endChild(this.child, 'SIGKILL')
  }
}

const CHUNK_BYTES = 64 * 1024

/** Makes a measuring process send bulk data. */
export function sendFrom(
  end: EndProcess,
  times: LoadTimes,
  connections = 1,
  drains = false,
): Promise<EndUsage> {
  const [window, limitMs] = during(times)
  return end.ask<EndUsage>({ ask: 'send', bytes: CHUNK_BYTES, connections, drains, ...window }, limitMs)
}

/** One stream between two measuring processes. At the end, they also compare the digest of a transfer. */
export const checkedStream = (sender: EndProcess): Pick<Arm, 'run' | 'verify'> => ({
  async run(times) {
    const { bytes, seconds } = await sendFrom(sender, times, 1, true)
    return { 'Gbit/s': toGbitPerSecond(bytes, seconds) }
  },
  verify: async () => requireSameDigest(await sender.ask({ ask: 'check' }, TIMEOUT_MS * 2)),
})
