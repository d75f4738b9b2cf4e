/**
 * The guard: a process between programs and their owner (a node that runs jobs, or a command that holds a lease). It
 * kills the programs and their descendants when the owner dies, or when their deadline passes, even if the owner is
 * stopped. The kernel would leave them running in both cases.
 * The guard also stores the output of jobs in files of bounded size.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { OutputFiles, type OutputLimits } from '../file/output-files.ts'
import { sharedNowUs } from '../shared-clock.ts'
import {
  killOrphans,
  type ProcessTree,
  type ProgramStart,
  startInForeground,
  startPiped,
} from './process-tree.ts'

export interface GuardedProgram extends ProgramStart {
  /**
   * Where `stdout.0`, `stdout.1`, ..., `stderr.0` and so on are written. Null runs the program in its owner's
   * foreground.
   */
  readonly output: { readonly directory: string; readonly limits: OutputLimits } | null
  /** Time limit in ms. 0 for none. */
  readonly timeoutMs: number
  /** Longest time between SIGTERM and SIGKILL. */
  readonly graceMs: number
  /** The program gets SIGTERM this many ms before its deadline. */
  readonly warningMs: number
}

/** A message to the guard. Times use the clock shared by all processes on the machine. */
export type GuardCommand =
  | { readonly kind: 'run'; readonly id: number; readonly program: GuardedProgram; readonly untilUs: number }
  | { readonly kind: 'until'; readonly id: number; readonly untilUs: number }
  | { readonly kind: 'interrupt' | 'stop' | 'kill'; readonly id: number }
  /** A reader's position in the output in `PATH.0`, `PATH.1` and so on. */
  | { readonly kind: 'asked'; readonly path: string; readonly reader: number; readonly from: number }

/** The cause of a program's end. `late`: its deadline has passed. `lost`: its guard has died. */
export type EndedBy = 'itself' | 'timeout' | 'stop' | 'kill' | 'late' | 'lost'

export type GuardMessage =
  | { readonly kind: 'ready' }
  | { readonly kind: 'began'; readonly id: number; readonly pid: number; readonly adopter: number | null }
  /** The output in `PATH.0`, `PATH.1` and so on is not stored any further. */
  | { readonly kind: 'cut'; readonly path: string; readonly trouble: string }
  | { readonly kind: 'failed'; readonly id: number; readonly errno: string }
  | {
      readonly kind: 'ended'
      readonly id: number
      /** Exit code, as a shell reports it. */
      readonly exitCode: number
      readonly by: EndedBy
      /** Why output was lost; null if none was. */
      readonly outputTrouble: string | null
    }

const POLL_MS = 50
/** Timeout in ms for a job's processes to exit. */
const EXIT_TIMEOUT_MS = 2_000
/** Timeout in ms for the rest of a job's output to be stored. */
const STORE_TIMEOUT_MS = 10_000
const NEVER = Number.POSITIVE_INFINITY

interface RunningProgram {
  readonly program: GuardedProgram
  readonly tree: ProcessTree
  untilUs: number
  endedBy: EndedBy
  /** When SIGKILL follows SIGTERM. */
  killAtUs: number
  readonly timeoutAtUs: number
}

const running = new Map<number, RunningProgram>()
const outputsByPath = new Map<string, OutputFiles>()
const report = (update: GuardMessage): void => void process.send?.(update, () => {})

function kill(one: RunningProgram, endedBy: EndedBy): void {
  if (one.endedBy === 'itself' || endedBy === 'late') one.endedBy = endedBy
  one.killAtUs = 0
  one.tree.signal('SIGKILL')
}

function stop(one: RunningProgram, endedBy: EndedBy): void {
  if (one.killAtUs !== NEVER) return
  one.endedBy = endedBy
  one.killAtUs = sharedNowUs() + one.program.graceMs * 1_000
  one.tree.signal('SIGTERM')
}

function poll(): void {
  const now = sharedNowUs()
  for (const one of running.values()) {
    if (!one.tree.poll()) continue
    if (now >= one.untilUs) kill(one, 'late')
    else if (now >= one.killAtUs) one.tree.signal('SIGKILL')
    else if (now >= one.untilUs - one.program.warningMs * 1_000) stop(one, 'late')
    else if (now >= one.timeoutAtUs) stop(one, 'timeout')
  }
}

function start(program: GuardedProgram): { tree: ProcessTree; outputs: Map<string, Promise<void>> } {
  const outputs = new Map<string, Promise<void>>()
  if (program.output === null) return { tree: startInForeground(program), outputs }
  const tree = startPiped(program)
  for (const name of ['stdout', 'stderr'] as const) {
    if (tree.child.pid === undefined) tree[name]?.destroy()
    else {
      const path = `${program.output.directory}/${name}`
      const files = new OutputFiles(path, program.output.limits)
      files.onError = errorCode => report({ kind: 'cut', path, trouble: errorCode })
      outputsByPath.set(path, files)
      outputs.set(path, files.storeAll(tree[name]))
    }
  }
  return { tree, outputs }
}

/** @throws the error of `spawn` */
async function run(id: number, program: GuardedProgram, untilUs: number): Promise<GuardMessage> {
  // The deadline passed while the owner or this process was stopped.
  if (sharedNowUs() >= untilUs) return { kind: 'ended', id, exitCode: -1, by: 'late', outputTrouble: null }
  const { tree, outputs } = start(program)
  const { child, adopter, exited } = tree
  if (child.pid === undefined) await exited
  const timeoutAtUs = program.timeoutMs === 0 ? NEVER : sharedNowUs() + program.timeoutMs * 1_000
  const one: RunningProgram = {
    program,
    tree,
    untilUs,
    timeoutAtUs,
    endedBy: 'itself',
    killAtUs: NEVER,
  }
  running.set(id, one)
  report({ kind: 'began', id, pid: child.pid!, adopter })
  const files = [...outputs.keys()].map(path => outputsByPath.get(path)!)
  try {
    const exitCode = await exited
    for (const each of files) each.end()
    await killLeftovers(one)
    // The program has ended, so a later order must not change the cause.
    running.delete(id)
    if (exitCode < 0) await killAdoptedOrphans()
    const stored = Promise.all(outputs.values()).then(() => null)
    const late = await Promise.race([stored, delay(STORE_TIMEOUT_MS, 'ETIMEDOUT', { ref: false })])
    const outputError = files.map(({ errorCode }) => errorCode).find(errorCode => errorCode !== null) ?? late
    return { kind: 'ended', id, exitCode, by: one.endedBy, outputTrouble: outputError }
  } finally {
    running.delete(id)
    for (const path of outputs.keys()) outputsByPath.delete(path)
  }
}

/**
 * Ends a program's leftover processes. For a job, the wait is bounded, because init may never reap orphans. For a
 * lease, the wait is unbounded, because the lease is held while any process remains.
 */
async function killLeftovers(one: RunningProgram): Promise<void> {
  const { tree, program } = one
  if (!tree.poll()) return
  if (program.output === null) stop(one, one.endedBy)
  else tree.signal('SIGKILL')
  const end = program.output === null ? NEVER : performance.now() + EXIT_TIMEOUT_MS
  while (tree.poll() && performance.now() < end) await delay(POLL_MS / 10)
}

async function killAdoptedOrphans(): Promise<void> {
  const reapers = (): number[] => [...running.values()].map(({ tree }) => tree.child.pid!)
  const end = performance.now() + EXIT_TIMEOUT_MS
  while (killOrphans(reapers()) && performance.now() < end) await delay(POLL_MS / 10)
}

function handleCommand(command: GuardCommand): void {
  if (command.kind === 'run') {
    const { id } = command
    // An error of our own, as for a pipe, names its cause only in the message.
    const failureMessage = ({ code = 'EIO', message }: NodeJS.ErrnoException): GuardMessage => ({
      kind: 'failed',
      id,
      errno: code === 'ERR_HOST' ? message : code,
    })
    return void run(id, command.program, command.untilUs).catch(failureMessage).then(report).then(exitIfDone)
  }
  if (command.kind === 'asked') return outputsByPath.get(command.path)?.asked(command.reader, command.from)
  const one = running.get(command.id)
  if (one === undefined) return
  if (command.kind === 'until') one.untilUs = command.untilUs
  else if (command.kind === 'interrupt') one.tree.interrupt()
  else if (command.kind === 'stop') stop(one, 'stop')
  else kill(one, 'kill')
}

function exitIfDone(): void {
  if (!process.connected && running.size === 0) process.exit()
}

process.on('message', handleCommand)
// The owner has exited or crashed.
process.on('disconnect', () => {
  for (const one of running.values())
    if (one.program.warningMs > 0) stop(one, 'late')
    else kill(one, 'late')
  exitIfDone()
})
// Ignore these signals: the owner handles them and stops the programs cleanly.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'] as const) process.on(signal, () => {})
// Read pending orders before polling, because they may extend a deadline.
setInterval(() => setImmediate(poll), POLL_MS)
// The owner may have died while this process started.
exitIfDone()
report({ kind: 'ready' })
