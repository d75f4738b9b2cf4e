/**
 * The main thread's side of the stall monitor (`stall-thread.ts`). A signal's listeners are JavaScript, so they never
 * run while a module is in an endless loop. Another thread must notice the signal then.
 *
 * While the process is in a system call, or runs none of the user's code, a first signal waits for it. A second one
 * ends it, and may leave a dead socket file.
 */
import { once } from 'node:events'
import { isatty } from 'node:tty'
import { Worker } from 'node:worker_threads'
import { distFile, PACKAGE_ROOT } from '../package-path.ts'
import { SLOT } from './stall-slots.ts'

/** Interval of the main thread's heartbeat, and of the monitor's checks, in ms. */
export const HEARTBEAT_MS = 1_000

export interface MonitorData {
  readonly shared: Int32Array
  /** The signals that the main thread listens for. Each message to the monitor replaces them. */
  readonly signals: readonly NodeJS.Signals[]
  /** The folder of Putnext's own code, ending in a slash. */
  readonly ownFolder: string
}

/**
 * Counts the signals that the main thread handles. A signal without another listener keeps its default action, which
 * also ends an endless loop.
 * @returns a function that follows the process's listeners, and returns the signals that are counted
 */
function countSignals(shared: Int32Array): () => NodeJS.Signals[] {
  // Without a terminal that could be gone, SIGHUP does not ask a node to end.
  const terminating: NodeJS.Signals[] = [
    'SIGINT',
    'SIGTERM',
    ...([0, 1, 2].some(isatty) ? ['SIGHUP' as const] : []),
  ]
  const count = (): void => void Atomics.add(shared, SLOT.handledSignals, 1)
  return () =>
    terminating.filter(name => {
      const listeners = process.listeners(name)
      const isHandled = listeners.some(one => one !== count)
      if (!isHandled) process.off(name, count)
      else if (!listeners.includes(count)) process.prependListener(name, count)
      return isHandled
    })
}

/** Resolves when the monitor listens. It lasts as long as the process, and does not keep it alive. */
export async function startStallMonitor(shared: Int32Array): Promise<void> {
  const countedSignals = countSignals(shared)
  let signals = countedSignals()
  const thread = new Worker(distFile('host/stall-thread.cjs'), {
    name: 'stall monitor',
    workerData: { shared, signals, ownFolder: `${PACKAGE_ROOT}dist/` } satisfies MonitorData,
    // Node has no public way for a thread to receive signals. The option holds only for this thread.
    execArgv: ['--expose-internals'],
    env: {},
    stdout: true,
    stderr: true,
  })
  const notifyMonitor = (): void => {
    const before = signals
    signals = countedSignals()
    if (signals.join() === before.join()) return
    const taken = Atomics.load(shared, SLOT.signalLists)
    thread.postMessage(signals)
    // Until the monitor listens, a signal would reach only this thread, which may stall at any moment.
    if (taken > 0) Atomics.wait(shared, SLOT.signalLists, taken, HEARTBEAT_MS)
  }
  const onListener = (name: string | symbol): void => {
    // `newListener` comes before the listener is added.
    if (String(name).startsWith('SIG')) queueMicrotask(notifyMonitor)
  }
  ;(process as NodeJS.EventEmitter).on('newListener', onListener).on('removeListener', onListener)
  setInterval(() => Atomics.add(shared, SLOT.beats, 1), HEARTBEAT_MS).unref()
  await once(thread, 'message')
  thread.on('error', (error: Error) =>
    process.stderr.write(`the stall monitor has failed: ${error.message}\n`),
  )
  thread.unref()
}
