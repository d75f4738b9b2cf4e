/**
 * Runs the `putnext` command: passes this process's arguments, streams and signals to {@link runCli}. A signal and a
 * failed write both abort the command's one abort signal, so that it ends its waits and cleans up.
 */
import { setMaxListeners } from 'node:events'
import { createReadStream, fstatSync } from 'node:fs'
import { setTimeout as delay, setImmediate as nextTurn } from 'node:timers/promises'
import { anyAborted } from '../stack/base/delay.ts'
import { Interruption, interruptionOf } from '../stack/host/process/interruption.ts'
import { claimProcess, reportStalls } from '../stack/host/process/own-process.ts'
import { EXIT_DONE } from '../tools/cli/exit-codes.ts'
import type { CommandHost, MessageLog } from '../tools/cli/output.ts'
import { runCli } from '../tools/cli/program.ts'
import { programFor } from '../tools/cli/program-for.ts'
import type { FEATURES } from './features.ts'

/** Longest time for which a daemon or an interrupted command waits for the reader of its output, in ms. */
const FLUSH_MS = 5_000
/** A SIGTERM within this many ms of the first is the same request: timeout(1) signals a process and then its group. */
const ECHO_MS = 500

claimProcess()

const controller = new AbortController()
// Each of the command's connections listens on this signal.
setMaxListeners(0, controller.signal)

let signalledMs: number | null = null

// The first signal requests a clean shutdown. The second exits immediately.
function onSignal(name: NodeJS.Signals): void {
  const reason = new Interruption(name)
  const isEcho = name === 'SIGTERM' && performance.now() - (signalledMs ?? 0) < ECHO_MS
  if (signalledMs !== null && !isEcho) process.exit(reason.exitCode)
  signalledMs ??= performance.now()
  controller.abort(reason)
}
process.on('SIGINT', onSignal)
process.on('SIGTERM', onSignal)
let ignoresHangup = false
process.on('SIGHUP', name => ignoresHangup || onSignal(name))

/** The first failure to write the command's output. */
let lostOutput: Interruption | null = null

function noteLostOutput({ code, message }: NodeJS.ErrnoException): Interruption {
  if (lostOutput !== null) return lostOutput
  // As with other Unix tools, a reader that has left, such as `head`, needs no message.
  const isClosed = code === 'EPIPE' || code === 'ECONNRESET'
  const text = `cannot write the output: ${isClosed ? 'its reader has left' : code === 'ENOSPC' ? 'the disk is full' : message}`
  lostOutput = new Interruption(isClosed ? 'SIGPIPE' : null, text)
  if (!isClosed) process.stderr.write(`putnext: ${text}\n`)
  return lostOutput
}

let log: Pick<CommandHost, 'stdout' | 'stderr'> | null = null

async function beginDaemon(isJson: boolean, hasProgram: boolean): Promise<MessageLog | null> {
  const [{ installProcessLog, logLine }, { isatty }] = [
    await import('../stack/host/process/process-log.ts'),
    await import('node:tty'),
  ]
  // Without a terminal that could be gone, SIGHUP comes from a tool such as logrotate.
  ignoresHangup = !hasProgram && ![0, 1, 2].some(isatty)
  log ??= installProcessLog(isJson, noteLostOutput)
  reportStalls(isJson)
  Object.assign(host, log)
  return isJson ? (level, text) => host.stderr.write(logLine(level, 'command', text)) : null
}

let hasYielded = false
let stdin: NodeJS.ReadableStream | null = null

/** Node gives an empty stream for a directory or a block device, which would pass for an empty file. */
function openStdin(): NodeJS.ReadableStream {
  const stats = fstatSync(0)
  return stats.isDirectory() || stats.isBlockDevice() ? createReadStream('', { fd: 0 }) : process.stdin
}

let exit = (code: number): never => process.exit(code)

const host: CommandHost = {
  // Node opens stdin at the first access.
  get stdin() {
    stdin ??= openStdin()
    return stdin
  },
  stdout: process.stdout,
  stderr: process.stderr,
  env: process.env,
  features: async () => (await import('./features.ts')).FEATURES,
  beginDaemon,
  yieldToProgram() {
    hasYielded = true
    reportStalls()
    for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.removeAllListeners(name)
    controller.signal.throwIfAborted()
    return other => (exit = other)
  },
}

for (const stream of [process.stdout, process.stderr]) {
  stream.on('error', error => {
    // A daemon goes on, and counts the lost lines of its log.
    if (log !== null) return
    const reason = noteLostOutput(error)
    if (!hasYielded) controller.abort(reason)
  })
}

/** Writes to a pipe are asynchronous, so exiting at once would truncate the output. */
async function flush(stream: NodeJS.WriteStream): Promise<void> {
  // Even an empty write fails on a full device, although nothing is lost.
  if (stream.writableLength > 0) await new Promise(resolve => stream.write('', resolve))
  // A failed write is reported in a later tick.
  await nextTurn()
}

/**
 * {@link programFor} finds the command in a table: one of the core, or the `commands` of one of the {@link FEATURES}.
 * {@link runCli} then calls the `load` of its entry, which leads to the command's code.
 */
async function runCommand(argv: readonly string[]): Promise<number> {
  const { signal } = controller
  const onHost = process.env['PUTNEXT_OWN_RUN'] ? await import('../tools/cli/from-kernel-host.ts') : null
  const again = onHost?.runWithState(argv, signal)
  if (!again) return await runCli(await programFor(argv, host), argv, host, signal)
  return await again.catch(error => (error instanceof Interruption ? error.exitCode : Promise.reject(error)))
}

async function run(): Promise<void> {
  const code = await runCommand(process.argv.slice(2))
  const { signal } = controller
  const wasAborted = signal.aborted
  const flushed = Promise.all([process.stdout, process.stderr].map(flush))
  if (log === null) await Promise.race([flushed, anyAborted(signal)])
  await Promise.race([flushed, delay(FLUSH_MS)])
  // A command that never yields to the event loop learns of a signal only now.
  const isCutShort = signal.aborted && log === null && (!wasAborted || process.stdout.writableLength > 0)
  const failure = lostOutput ?? (isCutShort ? interruptionOf(signal) : null)
  if (code === EXIT_DONE && failure !== null) process.exit(failure.exitCode)
  exit(code)
}

void run()
