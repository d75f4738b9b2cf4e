// Sends a burst of datagrams to a port without a listener, and prints the results of the callbacks.
// Arguments: how to send, how to end, the number of datagrams, their size, and the node's port if it attaches itself.
import dgram from 'node:dgram'
import { once } from 'node:events'
import { setImmediate as turn } from 'node:timers/promises'

const [how, end, count, bytes, path] = process.argv.slice(2)
const client = path && (await (await import('putnext/ipc')).attach(path))
const open = client ? (await import('putnext/dgram')).dgramOn(client).createSocket : dgram.createSocket
const socket = open('udp4')
await once(socket.bind(0), 'listening')
const data = Buffer.alloc(Number(bytes))
const results = {}
let next = 0
const send = index =>
  new Promise(resolve =>
    socket.send(data, 9, '127.0.0.1', (error, sent) => {
      const result = error?.code ?? (index === next++ ? sent : 'out of order')
      results[result] = (results[result] ?? 0) + 1
      resolve()
    }),
  )
const indexes = Array.from({ length: Number(count) }, (_, index) => index)
if (how === 'awaited') for (const index of indexes) await send(index)
else if (how === 'together') await Promise.all(indexes.map(send))
else {
  for (const _ of indexes) socket.send(data, 9, '127.0.0.1')
  await turn()
}
if (end === 'rebind') {
  const { port } = socket.address()
  socket.close()
  await once(open('udp4').bind(port).unref(), 'listening')
}
console.log(JSON.stringify(results))
if (end === 'exit') process.exit()
if (end === 'close') socket.close()
