// Copies a megabyte twice, and sends it to itself.
import { connect, createServer } from 'node:net'

const bytes = Buffer.from(Buffer.from(Buffer.alloc(1_000_000)))
const server = createServer(socket => socket.resume().on('end', () => server.close()))
server.listen(0, '127.0.0.1', () => connect(server.address().port, '127.0.0.1').end(bytes))
