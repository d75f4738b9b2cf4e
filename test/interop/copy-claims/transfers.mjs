// Two nodes on TUN devices, with the kernel as their router. Runs each transfer that the parent process asks for.
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createSocket, destination, UdpEndpoint } from 'putnext/dgram'
import { connect, createServer } from 'putnext/net'
import { checkNodeConfig, Node } from 'putnext/node'
import { allocb, freemsg, HEADROOM_BYTES, linkb, msgdsize } from 'putnext/streams'
import { withTransport } from 'putnext/transport'

/**
 * @typedef {import('putnext/net').Socket} Socket
 * @typedef {import('putnext/streams').Mblk} Mblk
 * @typedef {{ protocol: string, call: string, size: number, count: number }} Transfer
 * @typedef {{ offload: string, isLossy: boolean }} Network
 */

const BLOCK_BYTES = 65_536
const DATA = randomBytes(1024 * 1024)
const ignore = () => {}
/** @type {Node} */
let sender
/** @type {Node} */
let receiver
let [network, address, port] = [0, '', 7000]

/** @param {string} offload @param {object[]} modules */
async function startNode(offload, modules) {
  const prefix = `10.84.${++network}`
  const kernel = { addresses: [`${prefix}.1/24`] }
  const link = {
    name: `copies${network}`,
    driver: 'tun',
    addresses: [`${prefix}.2/16`],
    offload,
    modules,
    kernel,
  }
  const config = { version: 1, name: link.name, guard: false, seed: 1, links: [link] }
  const node = await Node.start(
    checkNodeConfig({ ...config, modules: ['./docs/examples/modules/selective-repeat.ts'] }),
  )
  writeFileSync(`/proc/sys/net/ipv4/conf/${link.name}/forwarding`, '1')
  return node
}

/** @param {Network} request */
async function startNetwork({ offload, isLossy }) {
  await Promise.all([sender?.close(), receiver?.close()])
  sender = await startNode(offload, isLossy ? [{ impair: { seed: 1, loss: '1%' } }] : [])
  receiver = await startNode(offload, [])
  address = `10.84.${network}.2`
  return {}
}

/** A message of new blocks. Filling them would be a copy. @param {number} size @returns {Mblk} */
function message(size) {
  const part = Math.min(size, BLOCK_BYTES)
  const mp = allocb(sender.runtime.arena, part, HEADROOM_BYTES)
  if (mp === null) throw new Error('no block is left')
  mp.wptr += part
  if (size > part) linkb(mp, message(size - part))
  return mp
}

/** @param {Socket} socket @param {Mblk} mp */
async function putmsg(socket, mp) {
  while (!socket.putmsg(mp)) await once(socket, 'drain')
}

/** @type {Record<string, (socket: Socket, bytes: Uint8Array) => unknown>} */
const STREAM_CALLS = {
  putmsg: (socket, bytes) => putmsg(socket, message(bytes.length)),
  async sendOwned(socket, bytes) {
    while (!socket.sendOwned(bytes, ignore)) await once(socket, 'drain')
  },
  writeOwned: (socket, bytes) => socket.writeOwned(bytes, ignore),
  write: (socket, bytes) => socket.write(bytes) || once(socket, 'drain'),
}

/** @param {Transfer} request */
async function sendStream({ protocol, call, size, count }) {
  let received = 0
  const server = createServer(withTransport(receiver, protocol), peer => {
    if (call === 'write') return peer.on('data', chunk => (received += chunk.length))
    return peer.takeMessages(() => {
      for (let mp = peer.getmsg(); mp !== null; mp = peer.getmsg()) {
        received += msgdsize(mp)
        freemsg(mp)
      }
    })
  })
  await once(server.listen(++port), 'listening')
  const socket = connect(withTransport(sender, protocol), port, address).resume()
  await once(socket, 'connect')
  const bytes = DATA.subarray(0, size)
  for (let i = 0; i < count; i++) await STREAM_CALLS[call]?.(socket, bytes)
  await once(socket.end(), 'close')
  server.close()
  return received
}

/** @param {string} call @param {(length: number) => void} onDatagram */
async function openDatagrams(call, onDatagram) {
  port++
  if (call === 'send') {
    const [client, server] = [createSocket(sender, 'udp4'), createSocket(receiver, 'udp4')]
    await once(server.on('message', ({ length }) => onDatagram(length)).bind(port), 'listening')
    return {
      ends: [client, server],
      send: (/** @type {Uint8Array} */ bytes) => client.send(bytes, port, address),
    }
  }
  const [client, server] = [
    UdpEndpoint.open(sender.runtime),
    UdpEndpoint.open(receiver.runtime, { bind: { port } }),
  ]
  server.onMessage = mp => {
    onDatagram(msgdsize(mp))
    freemsg(mp)
  }
  const to = destination(address, port)
  const send = (/** @type {Uint8Array} */ bytes) =>
    call === 'sendTo' ? client.sendTo(message(bytes.length), to) : client.sendOwned(bytes, to, ignore)
  return { ends: [client, server], send }
}

/**
 * Sends bursts that no queue drops. A short mark follows each burst, and is repeated until it has arrived.
 * @param {Transfer} request
 */
async function sendDatagrams({ call, size, count }) {
  let [received, mark, onMark] = [0, 0, ignore]
  const { ends, send } = await openDatagrams(call, length => {
    if (length === size) received += length
    else if (length === mark) onMark()
  })
  const burst = Math.min(32, Math.ceil(32_768 / size))
  for (let i = 1; i <= count; i++) {
    send(DATA.subarray(0, size))
    if (i % burst !== 0 && i < count) continue
    mark = (mark % 32) + 1
    const sendMark = () => send(DATA.subarray(0, mark))
    const timer = setInterval(sendMark, 20)
    await new Promise(resolve => {
      onMark = () => resolve(null)
      sendMark()
    })
    clearInterval(timer)
  }
  for (const end of ends) end.close()
  return received
}

/** Bytes that a node has copied in user space. @param {Node} node */
function copied({ runtime }) {
  const { stack, edge, link, ipc } = runtime.arena.copies
  return stack.bytes + edge.bytes + link.bytes + ipc.bytes
}

/** @param {Transfer} request */
async function transfer(request) {
  const [bySender, byReceiver] = [copied(sender), copied(receiver)]
  const received = await (request.protocol === 'udp' ? sendDatagrams(request) : sendStream(request))
  return { received, bySender: copied(sender) - bySender, byReceiver: copied(receiver) - byReceiver }
}

process.on('message', async (/** @type {Transfer | Network} */ request) =>
  process.send?.(await ('call' in request ? transfer(request) : startNetwork(request))),
)
process.on('disconnect', () => process.exit())
