/** Runs the `putnext` command: passes this process's arguments, streams and signals to {@link runCli}. */
import { setMaxListeners } from 'node:events'
import { createReadStream, fstatSync } from 'node:fs'
import './tool-plugins.ts'
import { claimProcess, reportStalls } from '../stack/host/process/own-process.ts'
import type { CommandHost, MessageLog } from '../tools/cli/command-host.ts'
import { EXIT_FAILED, EXIT_INTERRUPTED } from '../tools/cli/exit-codes.ts'
import { runCli } from '../tools/cli/program.ts'
import { programFor } from '../tools/cli/program-for.ts'

/** Longest time for which a daemon that ends waits for the reader of its log, in ms. */
const FLUSH_MS = 5_000

claimProcess()

const controller = new AbortController()
// Each of the command's connections listens on this signal.
setMaxListeners(0, controller.signal)

// The first signal requests a clean shutdown. The second exits immediately.
function interrupted(): void {
  if (controller.signal.aborted) process.exit(EXIT_INTERRUPTED)
  controller.abort(new DOMException('interrupted', 'AbortError'))
}
process.on('SIGINT', interrupted)
process.on('SIGTERM', interrupted)
let ignoresHangup = false
process.on('SIGHUP', () => ignoresHangup || interrupted())

let log: Pick<CommandHost, 'stdout' | 'stderr'> | null = null

async function beginDaemon(isJson: boolean, hasProgram: boolean): Promise<MessageLog | null> {
  const [{ keepLog, logLine }, { isatty }] = [
    await import('../stack/host/process/process-log.ts'),
    await import('node:tty'),
  ]
  // Without a terminal that could be gone, SIGHUP comes from a tool such as logrotate.
  ignoresHangup = !hasProgram && ![0, 1, 2].some(isatty)
  log ??= keepLog(isJson)
  reportStalls(isJson)
  Object.assign(host, log)
  return isJson ? (level, text) => host.stderr.write(logLine(level, 'command', text)) : null
}

let hasYielded = false
const mayBreak = new Set<NodeJS.WritableStream>()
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
  loadPlugins: () => import('./with-plugins.ts'),
  loadNodePlugins: () => import('./with-node-plugins.ts'),
  beginDaemon,
  ignoreBrokenPipes(streams) {
    for (const name of streams) mayBreak.add(process[name])
  },
  yieldToProgram() {
    hasYielded = true
    reportStalls()
    for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.removeAllListeners(name)
    controller.signal.throwIfAborted()
    return other => (exit = other)
  },
}

// Exit silently if our output's reader quits, as in `putnext capture n1 -w - | head`: there is nowhere to report it.
for (const stream of [process.stdout, process.stderr]) {
  stream.on('error', (error: NodeJS.ErrnoException) => {
    // The terminal may be gone during a shutdown, and a daemon counts its lost lines.
    if (controller.signal.aborted || log !== null || hasYielded) return
    if (error.code !== 'EPIPE') process.exit(EXIT_FAILED)
    if (!mayBreak.has(stream)) process.exit(0)
  })
}

const written = (stream: NodeJS.WritableStream): Promise<void> =>
  new Promise(resolve => {
    stream.write('', () => resolve())
  })

async function run(): Promise<void> {
  const argv = process.argv.slice(2)
  const onHost = process.env['PUTNEXT_OWN_RUN'] ? await import('../tools/cli/from-kernel-host.ts') : null
  const again = onHost?.runWithState(argv, controller.signal)
  const code = await (again ?? runCli(await programFor(argv), argv, host, controller.signal))
  if (log !== null) setTimeout(() => process.exit(code), FLUSH_MS)
  // Writes to a pipe are asynchronous, so exiting now would truncate the output.
  await Promise.all([written(host.stdout), written(host.stderr)])
  exit(code)
}

void run()
