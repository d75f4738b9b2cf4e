/**
 * The connection between `putnext node inspect` and the node's inspector thread. Each line has the number of a debugger,
 * a space, and one message of the inspector's protocol. A line without a message says that the debugger has gone.
 */
import type { Socket } from 'node:net'
import { createInterface } from 'node:readline'

/** The thread's name, as debuggers see it. */
export const INSPECTOR_THREAD = 'putnext inspector'

/** Most bytes that wait for a reader. It is disconnected then. A heap snapshot comes all at once. */
export const WAITING_BYTES_MAX = 512 * 1024 * 1024

/** @param message - JSON without a line break; empty if the debugger has gone */
export function sendLine(socket: Socket, client: number, message: string): void {
  if (socket.writableLength > WAITING_BYTES_MAX) socket.destroy()
  // Some versions of `readline` also end a line at these characters, which JSON permits in a string.
  else socket.write(`${client} ${message.replaceAll('\u2028', '\\u2028').replaceAll('\u2029', '\\u2029')}\n`)
}

export function readLines(socket: Socket, onLine: (client: number, message: string) => void): void {
  createInterface({ input: socket })
    .on('line', line => onLine(Number.parseInt(line, 10), line.slice(line.indexOf(' ') + 1)))
    .on('error', () => socket.destroy())
}
