/**
 * The connection between `putnext node inspect` and the node's inspector thread. Each line has the number of a debugger,
 * a space, and one message of the inspector's protocol. A line without a message says that the debugger has gone.
 */
import type { Socket } from 'node:net'
import { LineSplitter } from '../../stack/base/text/lines.ts'

/** The thread's name, as debuggers see it. */
export const INSPECTOR_THREAD = 'putnext inspector'

/** Most bytes that wait for a reader. It is disconnected then. A heap snapshot comes all at once. */
export const WAITING_BYTES_MAX = 512 * 1024 * 1024
/** Longest line, in characters. A longer one ends the connection. */
const LINE_LENGTH_MAX = 256 * 1024 * 1024

/** @param message - JSON without a line break; empty if the debugger has gone */
export function sendLine(socket: Socket, client: number, message: string): void {
  if (socket.writableLength > WAITING_BYTES_MAX) socket.destroy()
  else socket.write(`${client} ${message}\n`)
}

export function readLines(socket: Socket, onLine: (client: number, message: string) => void): void {
  const splitter = new LineSplitter(LINE_LENGTH_MAX)
  socket.setEncoding('utf8').on('error', () => socket.destroy())
  socket.on('data', (chunk: string) => {
    const lines = splitter.fragments(chunk)
    if (splitter.isMidLine) return void socket.destroy()
    for (const line of lines) onLine(Number.parseInt(line, 10), line.slice(line.indexOf(' ') + 1))
  })
}
