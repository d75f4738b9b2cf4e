/** Test-imports a module file in a worker thread, where an infinite loop during the import can be stopped. */
import { Worker } from 'node:worker_threads'
import { StackError } from '../../../stack/base/errors.ts'
import { PACKAGE_ROOT } from '../../../stack/host/package-path.ts'

/** Node's exit code for a top-level `await` that nothing can settle. */
const UNSETTLED_AWAIT = 13
/**
 * Wall-clock limit as a multiple of the timeout. The timeout itself counts CPU time, since a busy machine slows
 * imports.
 */
const WAIT_FACTOR = 6
const POLL_MS = 100

/**
 * Checks only that the import finishes. Other failures are left to the real import, which reports the failing line.
 * @throws StackError `ERR_BAD_CONFIG` if the import does not finish; or the abort reason of `signal`
 */
export async function trialImport(file: string, timeoutMs: number, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted()
  const options = { workerData: file, execArgv: [], stdout: true, stderr: true }
  const thread = new Worker(`${PACKAGE_ROOT}dist/cli/module/trial-import-thread.js`, options)
  // Discard the thread's output: the real import prints it again.
  thread.stdout.resume()
  thread.stderr.resume()
  let timer: NodeJS.Timeout | undefined
  try {
    await new Promise<void>((resolve, reject) => {
      const rejectAsHung = (detail: string, hint: string): void =>
        reject(new StackError('ERR_BAD_CONFIG', `the module file ${file} does not load: ${detail}`, { hint }))
      thread.once('message', () => {
        const detail = `its import does not end within ${timeoutMs / 1_000} s`
        const hint = 'look for a loop or an "await" outside of its functions; --timeout allows more time'
        const [usage, start] = [process.cpuUsage(), performance.now()]
        timer = setInterval(() => {
          const { user, system } = process.cpuUsage(usage)
          const elapsedMs = Math.max((user + system) / 1_000, (performance.now() - start) / WAIT_FACTOR)
          if (elapsedMs >= timeoutMs) rejectAsHung(detail, hint)
        }, POLL_MS)
      })
      thread.on('error', () => resolve())
      thread.on('exit', code => {
        if (code !== UNSETTLED_AWAIT) resolve()
        else rejectAsHung('its import waits for ever', 'look for an "await" outside of its functions')
      })
      signal.addEventListener('abort', () => reject(signal.reason), { once: true })
    })
  } finally {
    clearInterval(timer)
    await thread.terminate()
  }
}
