/** Named connections to PostgreSQL, with the package pg. */
import net from 'node:net'
import pg from 'pg'
import { endOf } from './end-of.mjs'

const connections = new Map()

/** Resolves with `connected` or the code of the error. */
export function open(name, at) {
  const socket = new net.Socket()
  const client = new pg.Client({ ...at, user: 'postgres', ssl: false, stream: () => socket })
  const own = { socket, client, codes: [], end: endOf(socket) }
  connections.get(name)?.socket.destroy()
  connections.set(name, own)
  client.on('error', () => {})
  for (const kind of ['errorMessage', 'notice'])
    client.connection.on(kind, ({ code }) => own.codes.push(code))
  return client.connect().then(
    () => 'connected',
    error => error.code ?? error.message,
  )
}

/** Resolves with the first value of the result, `ok` if there is none, or the code of the error. */
export const query = (name, text) =>
  connections
    .get(name)
    .client.query({ text, rowMode: 'array' })
    .then(
      ({ rows }) => String(rows?.[0]?.[0] ?? 'ok'),
      error => error.code ?? error.message,
    )

export const send = (name, text) => void query(name, text)

/** Sends a Sync message behind the running query, as a client that pipelines does. */
export const sendMore = name => connections.get(name).client.connection.sync()

/** Sends one statement on several connections at once. */
export const race = (names, text) => Promise.all(names.map(name => query(name, text)))

export const reset = name => void connections.get(name).socket.resetAndDestroy()

export const leave = name => connections.get(name).client.end()

/** Resolves with the codes of the server's errors and notices, and with the end of the connection. */
export async function rest(name) {
  const { codes, end } = connections.get(name)
  const how = await end
  return `${codes.join() || 'nothing'}, then ${how}`
}

export function close() {
  for (const { socket } of connections.values()) socket.destroy()
  connections.clear()
}
