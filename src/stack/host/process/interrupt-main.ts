/**
 * Examines and ends a main thread that does not return to its event loop. V8's inspector interrupts running JavaScript
 * to evaluate an expression. These sessions stay within the process, and open no port.
 */

import { constants } from 'node:os'
import { setTimeout as delay } from 'node:timers/promises'
import { fileFrames, locationOfFrame } from '../../base/stack-trace.ts'
import { LISTENER_KEY } from './stall-slots.ts'

/** Longest wait for the main thread, in ms. It cannot be interrupted in a system call. */
const REPLY_TIMEOUT_MS = 2_000
/** A shell reports death by signal as this value plus the signal number. */
const SIGNAL_EXIT = 128

const STACK = `{
  const limit = Error.stackTraceLimit
  Error.stackTraceLimit = 200
  const { stack } = new Error()
  Error.stackTraceLimit = limit
  stack
}`

type Session = import('node:inspector/promises').Session

/** @returns undefined if the main thread does not answer in time, or this Node has no inspector */
async function inspectMain<Answer>(
  query: (session: Session) => Promise<Answer>,
): Promise<Answer | undefined> {
  if (!process.features.inspector) return undefined
  const session = new (await import('node:inspector/promises')).Session()
  session.connectToMainThread()
  try {
    return await Promise.race([query(session).catch(() => undefined), delay(REPLY_TIMEOUT_MS, undefined)])
  } finally {
    session.disconnect()
  }
}

const evaluate = (expression: string): Promise<unknown> =>
  inspectMain(
    async session => (await session.post('Runtime.evaluate', { expression, silent: true })).result.value,
  )

/** The innermost `FILE:LINE` of a user's code that the main thread runs; null if it runs none, or does not say. */
export async function locationInUsersCode(ownFolder: string): Promise<string | null> {
  const frames = fileFrames(String(await evaluate(STACK)))
  return locationOfFrame(frames.find(({ file }) => !file.startsWith(ownFolder)))
}

const LISTENER = `globalThis[Symbol.for('${LISTENER_KEY}')]`

/** The node for which the main thread works; null unless the process has several, and knows. */
export async function runningNode(): Promise<string | null> {
  return ((await evaluate(`${LISTENER}?.runningNode()`)) as string | undefined) ?? null
}

/** Gives a line to the logs of the main thread's nodes. @returns false if it has no such logs, or does not answer */
export async function logInMain(line: string): Promise<boolean> {
  return (await evaluate(`(${LISTENER}.log(${JSON.stringify(line)}), true)`)) === true
}

/** Returns true if a debugger has paused the main thread. V8 notifies a new session before its first reply. */
export async function isAtBreakpoint(): Promise<boolean> {
  const result = await inspectMain(async session => {
    let isPaused = false
    session.on('Debugger.paused', () => {
      isPaused = true
    })
    await session.post('Debugger.enable')
    return isPaused
  })
  return result === true
}

/**
 * Runs the process's `exit` listeners, which remove its sockets and files, and then lets the signal end it.
 * `process.exit` would wait for a debugger to disconnect.
 */
export async function endBySignal(signal: NodeJS.Signals): Promise<void> {
  const code = SIGNAL_EXIT + constants.signals[signal]
  await evaluate(`
    try { process.emit('exit', ${code}) }
    finally { process.removeAllListeners('exit').removeAllListeners('${signal}') }`)
  process.removeAllListeners(signal)
  process.kill(process.pid, signal)
  // The first process of a container is immune to its own signals.
  await evaluate(`process.exit(${code})`)
  process.kill(process.pid, 'SIGKILL')
}
