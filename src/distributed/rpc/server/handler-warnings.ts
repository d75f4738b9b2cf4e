/**
 * The fallback for a server without `onError`: a handler's exception becomes a process warning, once for each procedure
 * and each place in the code. Peers control how often a handler throws, and often the message, so more warnings would
 * let them flood the log.
 */
import { traceFrames } from '../../../stack/base/stack-trace.ts'

/** Maximum number of warnings. The last one says so. */
const REPORTED_MAX = 64

/** The first frame of an error's stack. The message is cut off first, since it may contain a peer's text. */
function firstStackFrame(error: unknown): string {
  if (!(error instanceof Error)) return ''
  const stack = String(error.stack)
  const frames = stack.slice(stack.indexOf(error.message) + String(error.message).length)
  return JSON.stringify(traceFrames(frames)[0] ?? '')
}

/** @returns a default `onError` for a server */
export function createErrorWarner(): (error: unknown, where: string) => void {
  const reported = new Set<string>()
  return (error, where) => {
    const key = where + firstStackFrame(error)
    if (reported.has(key) || reported.size >= REPORTED_MAX) return
    reported.add(key)
    const extent = reported.size < REPORTED_MAX ? 'logged once' : 'this server logs no further exceptions'
    process.emitWarning(
      `${where}: a handler threw, answered SYSTEM_ERR (${extent}; onError is called each time)`,
      {
        type: 'RpcHandlerWarning',
        code: 'PUTNEXT_RPC_HANDLER',
        detail: error instanceof Error ? (error.stack ?? error.message) : String(error),
      },
    )
  }
}
