/** The programs that one caller runs in a lab. */
import { clearTimeout, setTimeout } from 'node:timers'
import { StackError } from '../../../stack/base/errors.ts'
import type { Verdict } from '../../../stack/base/verdict.ts'
import { CLEAN_VERDICT, uniteVerdicts } from '../../../stack/base/verdict-sum.ts'
import { type EnrolledProgram, enrolProgram } from '../../state/outside-programs.ts'
import type { LabNode } from '../../topology/topology.ts'
import type { LabHandle } from '../lab-handle.ts'
import { namedNode, socketsOf } from '../lab-nodes.ts'
import type { LabExecResult, LabProgram } from './lab-program.ts'
import { NodeProgram } from './node-program.ts'
import {
  checkProgram,
  type LabExecOptions,
  type LabProgramOptions,
  type LabSpawnOptions,
} from './program-options.ts'
import { ProgramOutputs } from './program-output.ts'
import { ProgramOwner } from './program-owner.ts'
import { ProgramRun } from './program-run.ts'
import { checkNodeRuns } from './running-node.ts'
import type { StartedProgram } from './started-program.ts'

/** Most characters of a command in a message. */
const TITLE_LENGTH = 100

const quoted = (command: readonly string[]): string => `"${command.join(' ').slice(0, TITLE_LENGTH)}"`
const titleOf = (node: string, command: readonly string[]): string => `${node}: ${quoted(command)}`

function warnOfTruncation(title: string, outputs: ProgramOutputs): void {
  outputs.onOverflow = null
  process.emitWarning(
    `${title} has printed too much, so its oldest output is lost; set "maxBuffer"`,
    'PutnextWarning',
  )
}

/** The keys of a node in the lab file also apply to its programs on the stack. */
const withKeysOf = ({ host }: LabNode, { cwd, env, user }: LabProgramOptions): LabProgramOptions => ({
  cwd: cwd ?? host?.workdir,
  env: { ...host?.env, ...env },
  user: user ?? host?.user,
})

async function start(
  lab: LabHandle,
  name: string,
  command: readonly string[],
  options: LabProgramOptions,
): Promise<StartedProgram> {
  const node = namedNode(lab, name)
  if (options.on === 'stack' || lab.topology.mode === 'sim') {
    const control = socketsOf(
      lab,
      name,
      options.on === 'stack' ? "a program with { on: 'stack' }" : 'a program',
    )
    await checkNodeRuns(lab, node)
    const enrol = (pid: number): EnrolledProgram => enrolProgram(lab.directory, name, pid)
    return await (await import('./on-stack.ts')).startOnStack(
      lab.features,
      control,
      enrol,
      command,
      withKeysOf(node, options),
    )
  }
  const namespaces = lab.namespaces()
  if (namespaces === null)
    throw new StackError('ERR_NOT_SUPPORTED', `${name} has no kernel, because the lab is in one process`, {
      hint: "pass { on: 'stack' }, or start the lab with the mode 'netns'",
    })
  await checkNodeRuns(lab, node)
  return await (await import('./on-kernel.ts')).startOnKernel(namespaces, node, command, options)
}

export class LabPrograms {
  private readonly lab: LabHandle
  private readonly owner: ProgramOwner
  private readonly running = new Set<ProgramRun>()
  private readonly starting = new Set<Promise<unknown>>()
  /** Reads the verdict of the relay of each program that is still in {@link running}. */
  private readonly relays = new Map<ProgramRun, () => Partial<Verdict>>()
  private pastRelays = CLEAN_VERDICT
  private isClosed = false

  constructor(lab: LabHandle) {
    this.lab = lab
    this.owner = new ProgramOwner(lab.directory)
  }

  async spawn(node: string, command: readonly string[], options: LabSpawnOptions = {}): Promise<LabProgram> {
    checkProgram('spawn', command, options)
    const title = titleOf(node, command)
    const outputs = new ProgramOutputs(options.maxBuffer)
    // A caller who sets the limit knows of it.
    if (options.maxBuffer === undefined) outputs.onOverflow = () => warnOfTruncation(title, outputs)
    // The caller may change its objects before the next run.
    const [words, optionsCopy] = [[...command], { ...options, env: { ...options.env } }]
    const program = new NodeProgram(node, quoted(command), outputs, optionsCopy, {
      begin: () => this.begin(node, words, outputs, optionsCopy),
      forget: run => this.forget(run),
      owner: this.owner,
    })
    await program.startFirst()
    return program
  }

  async exec(node: string, command: readonly string[], options: LabExecOptions = {}): Promise<LabExecResult> {
    checkProgram('exec', command, options)
    const { reject = true, timeout, signal } = options
    const outputs = new ProgramOutputs(options.maxBuffer)
    const program = await this.begin(node, command, outputs, options)
    let explain: (() => StackError) | undefined
    const stop = (...args: Parameters<ProgramRun['error']>): void => {
      explain ??= () => program.error(...args)
      void program.end()
    }
    outputs.onOverflow = () => stop('ERR_NO_BUFFERS', 'has printed too much', 'raise "maxBuffer"')
    const timer = timeout && setTimeout(() => stop('ERR_TIMED_OUT', `still ran after ${timeout} ms`), timeout)
    void program.exited.then(() => clearTimeout(timer))
    const result = await program.wait().finally(() => this.forget(program))
    signal?.throwIfAborted()
    if (explain !== undefined) throw explain()
    if (this.isClosed)
      throw program.error('ERR_STREAM_CLOSED', 'still ran when the lab ended', 'await the call')
    if (reject && result.exitCode !== 0) throw program.failure('if that is intended, pass { reject: false }')
    return result
  }

  /** The deviations of the relays between programs and stacks, also of those that have ended. */
  verdict(): Verdict {
    return uniteVerdicts([this.pastRelays, ...[...this.relays.values()].map(read => read())])
  }

  private forget(program: ProgramRun): void {
    this.pastRelays = uniteVerdicts([this.pastRelays, this.relays.get(program)?.() ?? {}])
    this.relays.delete(program)
    this.running.delete(program)
  }

  private checkOpen({ signal }: LabProgramOptions): void {
    signal?.throwIfAborted()
    if (this.isClosed) throw new StackError('ERR_STREAM_CLOSED', `the lab ${this.lab.name} has ended`)
  }

  private begin(
    node: string,
    command: readonly string[],
    outputs: ProgramOutputs,
    options: LabProgramOptions,
  ): Promise<ProgramRun> {
    const { signal } = options
    this.checkOpen(options)
    const pending = start(this.lab, node, command, options).then(started => {
      const program = new ProgramRun(started, titleOf(node, command), outputs, options)
      const end = (): void => void program.end()
      this.running.add(program)
      this.relays.set(program, () => ({
        deviations: (started.verdict?.().deviations ?? []).map(one => ({
          ...one,
          node,
          place: `${one.place} in the relay of ${command[0]}`,
        })),
      }))
      signal?.addEventListener('abort', end)
      void program.exited.then(() => signal?.removeEventListener('abort', end))
      if (signal?.aborted) end()
      return program
    })
    this.starting.add(pending)
    return pending.finally(() => this.starting.delete(pending))
  }

  /** Ends all programs. @throws StackError for the first whose failure no caller has seen */
  async close(): Promise<void> {
    this.isClosed = true
    await Promise.allSettled(this.starting)
    const ends = await Promise.allSettled([
      ...this.owner.close(),
      ...[...this.running].map(run => run.close()),
    ])
    for (const program of this.running) this.forget(program)
    for (const end of ends) if (end.status === 'rejected') throw end.reason
  }
}
