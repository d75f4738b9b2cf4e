/** Runs the commands of a node's key `exec`, and decides whether the node is ready. */
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import {
  appendFileSync,
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  writeFileSync,
} from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { StackError } from '../../../stack/base/errors.ts'
import { statFields, withholdDescriptors } from '../../../stack/host/process/processes.ts'
import type { LabNode } from '../../topology/topology.ts'
import { nodeFailure } from '../health.ts'
import { listensOn } from '../listeners.ts'
import { spawnProgram } from '../namespace-view.ts'
import { describeEnd, type LabProcessContext, logTail } from '../node-process.ts'
import { expectListener, forgetCommands, hostProblem, hostProcesses } from './state.ts'

const EXEC_TIMEOUT_MS = 30_000
const POLL_MS = 100
/** Most polls for which a host is watched while its programs are busy. */
const SETTLE_POLLS = 20

const IN_BACKGROUND = /[^&\\]&\s*(#.*\s*)?$/
/** For a later start: `ip` and `tc` succeed in adding what an earlier start has added, so the command goes on. */
const IDEMPOTENT_ADD = `add_again() {
  case " $* " in *' add '* | *' a '*) ;; *) command "$@"; return ;; esac
  { refusal=$(LC_ALL=C command "$@" 2>&1 >&7); } 7>&1 && return
  case $refusal in *exists* | *'already assigned'* | *'Exclusivity flag'*) ;; *) echo "$refusal" >&2; false ;; esac
}
ip() { add_again ip "$@"; }; tc() { add_again tc "$@"; }
`

/** Scripts that run `$2` and the command `$1`. Descriptor 3 takes the output, also after a container's `exec` ends. */
const PLAIN = 'exec /bin/sh -c "$2$1" >&3 2>&3 3>&- 4>&-'
/** A shell stays as the parent of the background program, and reports its failure on descriptor 4. */
const WATCHED = `{ (
  trap 'echo $? >&9' EXIT; eval "$2$1"; trap - EXIT; echo 0 >&9
  wait $! || printf '"%s" ended with exit code %s\\n' "$1" $? >&8
) 9>&1 8>&4 >&3 2>&3 3>&- 4>&- & } | { read code; exit \${code:-1}; }`

export interface HostStart {
  readonly context: LabProcessContext
  readonly node: LabNode
  /** Longest wait for `ready`, in ms. */
  readonly timeoutMs: number
  readonly signal: AbortSignal | undefined
  /** True if the commands have run in this namespace before. */
  readonly isRerun?: boolean
}

/** @param output - a descriptor, which this function closes */
function startShell({ context, node, isRerun }: HostStart, command: string, output: number): ChildProcess {
  const { directory } = context
  const failures = openSync(directory.hostFile(node.name, 'failures'), 'a')
  try {
    const words = ['/bin/sh', '-c', IN_BACKGROUND.test(command) ? WATCHED : PLAIN, '/bin/sh', command]
    if (isRerun) words.push(IDEMPOTENT_ADD)
    const cwd = readFileSync(directory.hostFile(node.name, 'folder'), 'utf8')
    const stdio = ['ignore' as const, output, output, output, failures]
    return spawnProgram(context, node, words, { stdio, detached: true, ...(existsSync(cwd) && { cwd }) })
  } finally {
    closeSync(failures)
    closeSync(output)
  }
}

/** @returns null for success, `timeout`, or how the process has ended */
async function waitForFailure(
  child: ChildProcess,
  timeoutMs: number,
  signal?: AbortSignal,
): Promise<string | null> {
  const timer = setTimeout(() => child.kill('SIGKILL'), timeoutMs)
  try {
    const [code, by] = await once(child, 'exit', { signal })
    return code === 0 ? null : child.killed ? 'timeout' : describeEnd(code, by)
  } finally {
    clearTimeout(timer)
    child.kill()
    signal?.throwIfAborted()
  }
}

async function runCommand(start: HostStart, command: string): Promise<void> {
  const { context, node, signal } = start
  const output = openSync(context.directory.log(node.name), 'a', 0o600)
  const end = await waitForFailure(startShell(start, command, output), EXEC_TIMEOUT_MS, signal)
  if (end === null) return
  const tail = logTail(context.directory, node.name)
  const subject = `${node.name}: "${command}"`
  if (end === 'timeout')
    throw new StackError('ERR_HOST', `${subject} still runs after ${EXEC_TIMEOUT_MS / 1_000} s\n${tail}`, {
      ...(!IN_BACKGROUND.test(command) && { hint: 'end the command of a server with &' }),
    })
  throw new StackError('ERR_HOST', `${subject} ended with ${end}\n${tail}`, {
    ...(start.isRerun && {
      hint: 'a node keeps its interfaces and files, so its commands must be repeatable',
    }),
  })
}

function checkBackground({ context, node, signal }: HostStart): void {
  signal?.throwIfAborted()
  const problem = hostProblem(context.directory, node.name)
  if (problem !== null) throw nodeFailure(context, node, `is not healthy: ${problem}`)
}

/** A server that has started waits for clients. One that is still busy may be about to fail. */
async function untilSettled({ context, node, signal }: HostStart): Promise<void> {
  for (let polls = 0, idle = 0; polls < SETTLE_POLLS && idle < 2 && !signal?.aborted; polls++) {
    await delay(POLL_MS)
    idle = hostProcesses(context, node.name).every(({ pid }) => statFields(pid)?.[0] === 'S') ? idle + 1 : 0
  }
}

async function untilReady(start: HostStart, ready: string): Promise<void> {
  const { context, node, timeoutMs, signal } = start
  const output = context.directory.hostFile(node.name, 'ready')
  const deadline = performance.now() + timeoutMs
  const isPort = /^\d+$/.test(ready)
  const isReady = async (): Promise<boolean> =>
    isPort
      ? listensOn(hostProcesses(context, node.name), Number(ready))
      : (await waitForFailure(startShell(start, ready, openSync(output, 'w')), EXEC_TIMEOUT_MS, signal)) ===
        null
  do {
    if (await isReady()) return isPort ? expectListener(context, node.name, Number(ready)) : undefined
    await delay(POLL_MS)
    checkBackground(start)
  } while (performance.now() < deadline)
  if (!isPort) appendFileSync(context.directory.log(node.name), readFileSync(output))
  const problem = isPort ? `no program has listened on TCP port ${ready}` : `"${ready}" has not succeeded`
  throw nodeFailure(context, node, `is not ready: ${problem} in ${timeoutMs / 1_000} s`)
}

export const hasCommands = ({ exec, host }: Pick<LabNode, 'exec' | 'host'>): boolean =>
  exec.length > 0 || host?.ready !== undefined

/** Runs `exec` in order, then `ready`. @throws StackError `ERR_HOST` with the end of the host's log */
export async function runPrograms(start: HostStart): Promise<void> {
  const { directory } = start.context
  const { name, exec, host } = start.node
  const folder = directory.hostFile(name, 'folder')
  mkdirSync(directory.hostFile(name, ''), { recursive: true })
  forgetCommands(directory, name)
  if (!start.isRerun || !existsSync(folder)) writeFileSync(folder, process.cwd())
  // Do not pass on our descriptors: a daemon would hold them open.
  withholdDescriptors()
  for (const command of exec) {
    checkBackground(start)
    await runCommand(start, command)
  }
  if (host?.ready !== undefined) await untilReady(start, host.ready)
  if (exec.some(command => IN_BACKGROUND.test(command))) await untilSettled(start)
  checkBackground(start)
}
