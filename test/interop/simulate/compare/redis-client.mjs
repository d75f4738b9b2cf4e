/** Named connections to Redis. They use plain sockets, so that no library hides how they end. */
import net from 'node:net'
import { endOf } from './end-of.mjs'

const connections = new Map()

/** Connects, and sends `command` at once if there is one. Resolves with `connected` or the code of the error. */
export function open(name, at, command) {
  const socket = net.connect({ ...at, noDelay: true })
  const own = { socket, text: '', end: endOf(socket) }
  connections.get(name)?.socket.destroy()
  connections.set(name, own)
  socket.on('data', data => (own.text += data))
  if (command) send(name, command)
  return Promise.race([own.end, new Promise(resolve => socket.on('connect', () => resolve('connected')))])
}

export const send = (name, command) => void connections.get(name).socket.write(`${command}\r\n`)

export const reset = name => void connections.get(name).socket.resetAndDestroy()

const firstLine = own => own.text.split('\r\n')[0]

/** Sends a command. Resolves with the first line of the answer, or with the end of the connection. */
export function ask(name, command) {
  const own = connections.get(name)
  send(name, command)
  const answered = new Promise(resolve => own.socket.once('data', () => resolve(firstLine(own))))
  return Promise.race([answered, own.end]).finally(() => (own.text = ''))
}

/** Resolves with the first line that has arrived since the last answer, and with the end of the connection. */
export async function rest(name) {
  const own = connections.get(name)
  const end = await own.end
  return `${firstLine(own) || 'nothing'}, then ${end}`
}

export function close() {
  for (const { socket } of connections.values()) socket.destroy()
  connections.clear()
}
