// Sends itself a burst without reading, and prints how many of the datagrams it receives afterwards.
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { promisify } from 'node:util'

const socket = createSocket('udp4')
await once(socket.bind(0, '127.0.0.1'), 'listening')
await promisify(socket.connect).call(socket, socket.address().port, '127.0.0.1')
for (let left = Number(process.argv[2]); left > 0; left--) socket.send(Buffer.alloc(1_200))
// The call blocks until the node has the burst.
socket.setTTL(9)
let received = 0
socket.on('message', data => {
  if (data.length > 0) return void received++
  console.log(received)
  socket.close()
})
const last = setInterval(() => socket.send(''), 200)
socket.on('close', () => clearInterval(last))
