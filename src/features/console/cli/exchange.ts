/** The client's end of a connection to a console. */

import type { Duplex } from 'node:stream'
import { ERROR_CODES, type ErrorCode, StackError } from '../../../stack/base/errors.ts'
import { printable } from '../../../stack/base/text/printable.ts'
import {
  type ConsoleClientMessage,
  ConsoleFrames,
  FRAME_DATA,
  FRAME_MESSAGE,
  FRAME_STDERR,
  HEARTBEAT_MS,
  messageFrame,
  parseServerMessage,
} from '../service/protocol.ts'

/** Time without a heartbeat after which the server counts as gone, in ms. */
const HEARTBEAT_TIMEOUT_MS = 6 * HEARTBEAT_MS

interface ConsoleHandlers {
  onReady?(): void
  /** The server's further output waits for the result. */
  onOutput(bytes: Buffer, isStderr: boolean): Promise<unknown>
  onNotice(text: string): void
}

/**
 * Sends a request, and passes the answer on.
 * @param signal - leaves
 * @returns the exit code; null after `signal`
 * @throws StackError from the server, or if the connection breaks
 */
export async function runExchange(
  socket: Duplex,
  request: ConsoleClientMessage,
  handlers: ConsoleHandlers,
  signal: AbortSignal,
): Promise<number | null> {
  const frames = new ConsoleFrames()
  let stopWaiting = (): void => {}
  const disconnect = (): void => {
    socket.destroy()
    stopWaiting()
  }
  // Leaving must not wait for an output that is stuck.
  const show = (bytes: Buffer, isStderr: boolean): Promise<unknown> =>
    new Promise((resolve, reject) => {
      signal.throwIfAborted()
      stopWaiting = reject
      handlers.onOutput(bytes, isStderr).then(resolve, reject)
    })
  let isReady = false
  let isWriting = false
  let isRefused = false
  const heartbeatTimer = setInterval(() => {
    if (!isWriting) socket.destroy(new StackError('ERR_TIMED_OUT', 'the console no longer answers'))
  }, HEARTBEAT_TIMEOUT_MS)
  signal.addEventListener('abort', disconnect)
  try {
    signal.throwIfAborted()
    socket.write(messageFrame(request))
    for await (const bytes of socket) {
      isWriting = true
      for (const [kind, payload] of frames.read(bytes)) {
        if ((kind === FRAME_DATA || kind === FRAME_STDERR) && payload.length > 0)
          await show(payload, kind === FRAME_STDERR)
        if (kind !== FRAME_MESSAGE) continue
        const message = parseServerMessage(payload)
        if (message.type === 'end') return message.exitCode
        isRefused = message.type === 'error' && !isReady
        if (message.type === 'error') throw remoteError(message)
        if (message.type === 'notice') handlers.onNotice(printable(message.text))
        else if (!isReady) handlers.onReady?.()
        isReady = true
      }
      isWriting = false
      heartbeatTimer.refresh()
    }
    throw new Error('closed')
  } catch (cause) {
    if (signal.aborted) return null
    // The server starts a command before it sends "ready", so only its refusal shows that nothing ran.
    const hasCommand = request.type === 'run' || (request.type === 'join' && request.command !== undefined)
    const outcome = hasCommand && !isRefused ? { mayHaveRun: true } : {}
    if (cause instanceof StackError) throw Object.assign(cause, outcome)
    const reason = (cause as { reason?: string }).reason ?? (cause as Error).message
    throw new StackError('ERR_CONN_RESET', `the connection to the console broke: ${reason}`, {
      cause,
      ...outcome,
      hint: isReady
        ? 'the node has gone, or your ticket has ended or was revoked'
        : 'a node with trust needs a valid ticket of its CA: "putnext login"; its log has the reason',
    })
  } finally {
    clearInterval(heartbeatTimer)
    signal.removeEventListener('abort', disconnect)
    socket.destroy()
  }
}

function remoteError({
  code,
  message,
  hint,
}: {
  code: string
  message: string
  hint?: string | undefined
}): Error {
  const known = Object.hasOwn(ERROR_CODES, code) ? (code as ErrorCode) : 'ERR_HOST'
  return new StackError(known, printable(message), hint === undefined ? {} : { hint: printable(hint) })
}
