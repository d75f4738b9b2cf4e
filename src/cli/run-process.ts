/** Runs the `putnext` command: passes this process's arguments, streams and signals to {@link runCli}. */
import { setMaxListeners } from 'node:events'
import { COMMANDS, GROUPS, INTERNAL_COMMANDS } from './commands.ts'
import { EXIT_FAILED, EXIT_INTERRUPTED } from './exit-codes.ts'
import { runCli } from './program.ts'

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
// The terminal is gone.
process.on('SIGHUP', interrupted)

// Exit silently if our output's reader quits, as in `putnext capture n1 -w - | head`: there is nowhere to report it.
for (const stream of [process.stdout, process.stderr]) {
  stream.on('error', (error: NodeJS.ErrnoException) => {
    // Already shutting down, and the terminal may be gone.
    if (controller.signal.aborted) return
    process.exit(error.code === 'EPIPE' ? 0 : EXIT_FAILED)
  })
}

const written = (stream: NodeJS.WriteStream): Promise<void> =>
  new Promise(resolve => {
    stream.write('', () => resolve())
  })

async function run(): Promise<void> {
  const program = { commands: COMMANDS, groups: GROUPS, internal: INTERNAL_COMMANDS }
  const code = await runCli(program, process.argv.slice(2), process, controller.signal)
  // Writes to a pipe are asynchronous, so exiting now would truncate the output.
  await Promise.all([written(process.stdout), written(process.stderr)])
  process.exit(code)
}

void run()
