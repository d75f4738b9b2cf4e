/**
 * Makes `process` behave in the thread of a further processor as it does on the first.
 *
 * Each thread can write to stdout and stderr, also through their `fd`. Only the first learns that the terminal was
 * resized. When the node shuts down, the other threads run their `exit` listeners and end.
 */
import { syncBuiltinESMExports } from 'node:module'
import { isatty, WriteStream } from 'node:tty'
import threads from 'node:worker_threads'

/** Hides our port, and the globals of `eval`. `threadId` stays, since libraries name their temporary files by it. */
export function hideThread(): void {
  Object.assign(threads, { isMainThread: true, parentPort: null, workerData: null })
  syncBuiltinESMExports()
  for (const name of ['require', 'module', 'exports', '__filename', '__dirname'])
    Reflect.deleteProperty(globalThis, name)
}

/** Members by which loggers choose colours and widths, and move the cursor. */
const TTY_MEMBERS = [
  'isTTY',
  'columns',
  'rows',
  'getWindowSize',
  'getColorDepth',
  'hasColors',
  'cursorTo',
  'moveCursor',
  'clearLine',
  'clearScreenDown',
] as const

/** Gives the standard streams the descriptors of the process, which loggers write to, and the members of a terminal. */
export function exposeDescriptors(): void {
  for (const [fd, stream] of [process.stdin, process.stdout, process.stderr].entries()) {
    Object.assign(stream, { fd })
    if (fd === 0 || !isatty(fd)) continue
    const terminal = new WriteStream(fd)
    for (const name of TTY_MEMBERS) Object.assign(stream, { [name]: terminal[name] })
  }
}

/** A thread that is terminated runs no `exit` listener, and loggers write their buffers there. */
export function runExitListeners(): void {
  const listeners = process.listeners('exit')
  process.removeAllListeners('exit')
  for (const listener of listeners) listener.call(process, Number(process.exitCode ?? 0))
}

/**
 * In a thread, Node's `process.exit` would end only that thread, and leave a node without one of its processors.
 * @param endProcess - has the first processor exit with this code
 */
export function exitAsProcess(endProcess: (code: number) => void): void {
  const { exit } = process
  let isFatal = false
  // Node itself calls `process.exit` after an uncaught error, which the first processor gets as the thread's error.
  process.on('uncaughtExceptionMonitor', () => {
    isFatal = process.listenerCount('uncaughtException') === 0
  })
  process.exit = code => {
    // As the last listener, so that the program's own have run before the process ends.
    if (!isFatal) process.once('exit', last => endProcess(last))
    return exit(code)
  }
}
