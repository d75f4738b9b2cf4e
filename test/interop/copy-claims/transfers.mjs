// Two nodes on TUN devices, with the kernel as their router. Runs each transfer that the parent process asks for.
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createSocket, destination, UdpEndpoint } from 'putnext/dgram'
import { connect, createServer } from 'putnext/net'
import { checkNodeConfig, Node } from 'putnext/node'
import { allocb, freemsg, HEADROOM_BYTES, linkb, msgdsize } from 'putnext/streams'
import { withTransport } from 'putnext/transport'

const BLOCK_BYTES = 65_536
const DATA = randomBytes(1024 * 1024)
const ignore = () => {}
let [sender, receiver, address] = [null, null, '']
let [network, port] = [0, 7000]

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

async function startNetwork({ offload, isLossy }) {
  await Promise.all([sender?.close(), receiver?.close()])
  sender = await startNode(offload, isLossy ? [{ impair: { loss: '1%' } }] : [])
  receiver = await startNode(offload, [])
  address = `10.84.${network}.2`
  return {}
}

/** A message of new blocks. Filling them would be a copy. */
function message(size) {
  const part = Math.min(size, BLOCK_BYTES)
  const mp = allocb(sender.runtime.arena, part, HEADROOM_BYTES)
  mp.wptr += part
  if (size > part) linkb(mp, message(size - part))
  return mp
}

async function putmsg(socket, mp) {
  while (!socket.putmsg(mp)) await once(socket, 'drain')
}

const STREAM_CALLS = {
  putmsg: (socket, bytes) => putmsg(socket, message(bytes.length)),
  async sendOwned(socket, bytes) {
    while (!socket.sendOwned(bytes, ignore)) await once(socket, 'drain')
  },
  writeOwned: (socket, bytes) => socket.writeOwned(bytes, ignore),
  write: (socket, bytes) => socket.write(bytes) || once(socket, 'drain'),
}

async function sendStream({ protocol, call, size, count }) {
  let received = 0
  const server = createServer(withTransport(receiver, protocol), peer => {
    if (call === 'write') return peer.on('data', chunk => (received += chunk.length))
    peer.takeMessages(() => {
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
  for (let i = 0; i < count; i++) await STREAM_CALLS[call](socket, bytes)
  await once(socket.end(), 'close')
  server.close()
  return received
}

async function openDatagrams(call, onDatagram) {
  port++
  if (call === 'send') {
    const ends = [createSocket(sender, 'udp4'), createSocket(receiver, 'udp4')]
    await once(ends[1].on('message', ({ length }) => onDatagram(length)).bind(port), 'listening')
    return { ends, send: bytes => ends[0].send(bytes, port, address) }
  }
  const ends = [UdpEndpoint.open(sender.runtime), UdpEndpoint.open(receiver.runtime, { bind: { port } })]
  ends[1].onMessage = mp => {
    onDatagram(msgdsize(mp))
    freemsg(mp)
  }
  const to = destination(address, port)
  const send = bytes =>
    call === 'sendTo' ? ends[0].sendTo(message(bytes.length), to) : ends[0].sendOwned(bytes, to, ignore)
  return { ends, send }
}

/** Sends bursts that no queue drops. A short mark follows each burst, and is repeated until it has arrived. */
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
      onMark = resolve
      sendMark()
    })
    clearInterval(timer)
  }
  for (const end of ends) end.close()
  return received
}

/** Bytes that a node has copied in user space. */
function copied({ runtime }) {
  const { stack, edge, link, ipc } = runtime.arena.copies
  return stack.bytes + edge.bytes + link.bytes + ipc.bytes
}

async function transfer(request) {
  const before = [copied(sender), copied(receiver)]
  const received = await (request.protocol === 'udp' ? sendDatagrams(request) : sendStream(request))
  return { received, bySender: copied(sender) - before[0], byReceiver: copied(receiver) - before[1] }
}

process.on('message', async request =>
  process.send(await ('call' in request ? transfer : startNetwork)(request)),
)
process.on('disconnect', () => process.exit())
