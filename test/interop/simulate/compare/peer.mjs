/** One end of a connection. It reads only on request, so that the scenario decides the order. */
import { once } from 'node:events'
import net from 'node:net'
import { endOf } from './end-of.mjs'

const WORDS = 'last words'
const BLOCK = Buffer.alloc(1024 * 1024)

let server
let accepted
let socket
let outcome

function use(opened) {
  socket = opened
  let bytes = 0
  let tail = ''
  opened.pause().on('data', data => {
    bytes += data.length
    tail = (tail + data.subarray(-WORDS.length)).slice(-WORDS.length)
  })
  outcome = endOf(opened).then(end => {
    const count = tail === WORDS ? (bytes % BLOCK.length) / WORDS.length : 0
    return `${count ? `${count} message(s)` : bytes > 0 ? 'a part' : 'nothing'}, then ${end}`
  })
}

export async function listen(host) {
  server = net.createServer({ allowHalfOpen: true, pauseOnConnect: true }).listen(0, host)
  accepted = once(server, 'connection').then(([first]) => {
    server.on('connection', later => later.destroy())
    use(first)
  })
  await once(server, 'listening')
  return server.address().port
}

export const accept = () => accepted

export async function connect(port, host) {
  use(net.connect({ port, host, allowHalfOpen: true }))
  await once(socket, 'connect')
}

export const tryConnect = (port, host) =>
  new Promise(resolve => {
    const trial = net.connect(port, host, () => resolve('accepted') ?? trial.destroy())
    trial.on('error', error => resolve(error.code))
  })

export const write = () => new Promise(resolve => socket.write(WORDS, error => resolve(error?.code ?? 'ok')))
export const end = () => new Promise(resolve => socket.end(() => resolve()))
export const resume = () => void socket.resume()

/** Reads until the end or an error. */
export function read() {
  socket.resume()
  return outcome
}

/** Writes more than the buffers of both ends take, whatever their size. */
export function fill() {
  while (socket.writableLength < 5 * BLOCK.length) socket.write(BLOCK)
}

const ENDINGS = {
  end: () => socket.end(),
  destroy: () => socket.destroy(),
  destroySoon: () => socket.destroySoon(),
  resetAndDestroy: () => socket.resetAndDestroy(),
  'server.close': () => server.close() && socket.end(),
  'process.exit': () => process.exit(),
  /** The scenario kills the process afterwards. */
  kill() {},
}

/** Writes and ends in one turn of the event loop. */
export function finish(hasWords, ending) {
  if (hasWords) socket.write(WORDS)
  ENDINGS[ending]()
}

export function close() {
  socket.destroy()
  server?.close()
}
