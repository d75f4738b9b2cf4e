/** Makes `process` behave in the thread of a further processor as it does on the first. */
import { writeSync } from 'node:fs'

/** Longest wait for room in a full pipe, in ms. The rest of that output is left out. */
const FULL_MS = 1_000
const never = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))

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

/** Node passes a thread's output to the first thread, which costs that one time, and loses the last lines at an exit. */
export function writeAsProcess(): void {
  for (const [fd, stream] of [
    [1, process.stdout],
    [2, process.stderr],
  ] as const)
    stream._writev = (chunks, done) => {
      for (const { chunk, encoding } of chunks) writeAll(fd, Buffer.from(chunk, encoding))
      done()
    }
}

function writeAll(fd: number, bytes: Buffer): void {
  for (let at = 0, waitedMs = 0; at < bytes.length && waitedMs < FULL_MS; )
    try {
      at += writeSync(fd, bytes, at)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') return
      Atomics.wait(never, 0, 0, 1)
      waitedMs++
    }
}
