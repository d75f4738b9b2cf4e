// A layer in a process of its own. Each packet goes to that process through a pipe, and comes back through another.
// The process does no more than the module "null": it passes each packet on.
import { spawn } from 'node:child_process'
import {
  bytes,
  copyBytes,
  freemsg,
  getq,
  M_DATA,
  messageBytes,
  pullupmsg,
  putnext,
  putq,
  qenable,
  RD,
  readMessage,
  unshare,
  WR,
} from 'putnext/streams'

const LAYER = 'process.stdin.pipe(process.stdout)'

function open(q) {
  const child = spawn(process.execPath, ['-e', LAYER], { stdio: ['pipe', 'pipe', 'ignore'] })
  // `away` is the packet that the process has, with its queue and the bytes that have come back.
  const state = { child, away: null, counters: { visits: 0 } }
  child.stdout.on('data', chunk => {
    if (state.away === null) return
    state.away.chunks.push(chunk)
    qenable(q)
  })
  // If the process dies, its layer passes no more packets, and the node goes on.
  for (const part of [child, child.stdin]) part.on('error', () => {})
  return state
}

function close({ state }) {
  if (state.away !== null) freemsg(state.away.mp)
  state.away = null
  state.child.kill()
}

/** Gives the next packet to the process. Its message stays here, since that has the notes of the layers around. */
function send(q) {
  const mp = getq(q)
  if (mp === null) return
  const packet = Buffer.allocUnsafe(messageBytes(mp))
  readMessage(mp, 0, packet, 0, packet.length, 'ipc')
  q.state.away = { q, mp, length: packet.length, chunks: [] }
  q.state.counters.visits++
  q.state.child.stdin.write(packet)
}

/** Passes on the bytes that the process has returned, once they are all there. */
function receive({ q, mp, length, chunks }) {
  const packet = chunks.length === 1 ? chunks[0] : Buffer.concat(chunks)
  if (packet.length < length) return
  q.state.away = null
  const whole = pullupmsg(mp, length)
  const own = whole && unshare(whole)
  if (own === null) return
  copyBytes(q.stream.runtime.arena, 'ipc', bytes(own), own.rptr, packet, 0, length)
  putnext(q, own)
}

function service(q) {
  if (q.state.away !== null) receive(q.state.away)
  for (const side of [WR(q), RD(q)]) if (q.state.away === null) send(side)
}

const put = (q, mp) => (mp.type === M_DATA ? putq(q, mp) : putnext(q, mp))

export const daemon = {
  name: 'daemon',
  hiwat: 65_536,
  lowat: 16_384,
  open,
  close,
  read: { put, service },
  write: { put, service },
  counters: ({ counters }) => counters,
  describe: ({ child }) => ({ process: child.pid }),
}
