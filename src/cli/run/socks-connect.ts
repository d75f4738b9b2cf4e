/** The ProxyCommand for ssh: stdin and stdout become a connection through the SOCKS port of `putnext socks`. */
import { once } from 'node:events'
import { connect } from 'node:net'
import { connectSocks } from '../../service/socks/socks5.ts'

const [port, host = '', toPort] = process.argv.slice(2)
const socket = connect({ host: '127.0.0.1', port: Number(port), allowHalfOpen: true, noDelay: true })
try {
  await once(socket, 'connect')
  await connectSocks(socket, { host, port: Number(toPort) })
  process.stdin.pipe(socket)
  socket.pipe(process.stdout)
  await once(socket, 'close')
} catch (error) {
  process.stderr.write(`putnext socks: ${host} port ${toPort}: ${(error as Error).message}\n`)
  process.exitCode = 1
  process.stdin.destroy()
  socket.destroy()
}
