// usage: node sized-copies.mjs kernel|node|attach|run [udp]
// For each size in a line of its input, it copies 4 MiB three times in messages of that size, and sends them to itself.
// It then prints Linux's count of the bytes that it has read and written, and the stack's count of its own copies.
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createInterface } from 'node:readline'

const mode = process.argv[2]
/** @type {any} */
let net = await import('node:net')
/** @type {any[]} */
const stacks = []
if (mode === 'node' || mode === 'attach') {
  const { checkNodeConfig, Node } = await import('putnext/node')
  const { netOn } = await import('putnext/net')
  const { attach } = await import('putnext/ipc')
  const node = await Node.start(checkNodeConfig({ version: 1, name: 'n2', ipc: { path: 'n2.port' } }))
  stacks.push(node, ...(mode === 'attach' ? [await attach('n2.port')] : []))
  net = netOn(stacks.at(-1))
}
const server = net.createServer().listen(0, '127.0.0.1')
await once(server, 'listening')
const socket = net.connect(server.address().port, '127.0.0.1')
const [peer] = await once(server, 'connection')
let left = 0
/** @type {(value?: unknown) => void} */
let arrived
peer.on('data', (/** @type {Buffer} */ { length }) => (left -= length) === 0 && arrived())

const udp = process.argv[3] === 'udp' ? createSocket('udp4').bind(0, '127.0.0.1') : null
if (udp !== null) await once(udp, 'listening')

/** @param {import('node:dgram').Socket} end @param {Uint8Array} bytes @param {number} size */
async function sendDatagrams(end, bytes, size) {
  for (let at = 0; at < bytes.length; at += size) {
    end.send(bytes.subarray(at, at + size), end.address().port, '127.0.0.1')
    await once(end, 'message')
  }
}

/** @returns {Promise<any[]>} the counters that relay-counters.cjs finds */
async function askRelay() {
  const channel = new BroadcastChannel('relay-counters')
  channel.postMessage(null)
  const [{ data }] = await once(channel, 'message')
  channel.close()
  return data
}

const batch = new Uint8Array(1 << 20)
for await (const line of createInterface(process.stdin)) {
  const size = Number(line)
  const [a, b, c] = [Buffer.alloc(size), Buffer.alloc(size), Buffer.alloc(size)]
  for (let round = 0; round < 4; round++) {
    left = batch.length - (batch.length % size)
    for (let at = 0; at < left; at += size) {
      b.set(a)
      b.copy(c)
      batch.set(c, at)
    }
    if (udp !== null) await sendDatagrams(udp, batch.subarray(0, left), size)
    else
      await new Promise(resolve => {
        arrived = resolve
        socket.write(batch.subarray(0, left))
      })
  }
  const [, read, written] = /rchar: (\d+)\nwchar: (\d+)/.exec(readFileSync('/proc/self/io', 'utf8')) ?? []
  const copies = mode === 'run' ? await askRelay() : stacks.map(({ runtime }) => runtime.arena.copies)
  const counts = copies.flatMap(one => ['stack', 'edge', 'ipc'].map(place => one[place].bytes))
  console.log(
    JSON.stringify({
      linux: Number(read) + Number(written),
      stack: counts.reduce((sum, bytes) => sum + bytes, 0),
    }),
  )
}
process.exit()
