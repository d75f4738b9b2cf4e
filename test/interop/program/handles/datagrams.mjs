// Awaits each datagram of a burst, and prints their texts and the bytes of memory that each one holds.
import { createSocket } from 'node:dgram'
import { once } from 'node:events'

const socket = createSocket('udp4')
await once(socket.bind(0, '127.0.0.1'), 'listening')
for (const text of ['a', 'bb', 'ccc', 'last']) socket.send(text, socket.address().port, '127.0.0.1')
const held = {}
while (!('last' in held)) {
  const [data] = await once(socket, 'message')
  held[data] = data.buffer.byteLength
}
socket.close()
console.log(JSON.stringify(held))
