/** Observations of a program's surroundings. Run as a script, it prints the result of the one that it is given. */
import dgram from 'node:dgram'
import dns from 'node:dns/promises'
import { once } from 'node:events'
import net from 'node:net'

const outcomeOf = promise =>
  promise.then(
    () => 'ok',
    error => error.code,
  )

export const lookup = name => outcomeOf(dns.lookup(name))
export const resolve = name => outcomeOf(new dns.Resolver({ timeout: 100, tries: 1 }).resolve4(name))
export const families = async name => (await dns.lookup(name, { all: true })).map(each => each.family).join()
export const connect = host => outcomeOf(once(net.connect(9, host), 'connect'))

export function listen(port) {
  const server = net.createServer().listen(Number(port))
  return outcomeOf(once(server, 'listening')).finally(() => server.close())
}

export function openSockets(count) {
  const sockets = Array.from({ length: Number(count) }, () => dgram.createSocket('udp4').bind(0))
  return outcomeOf(Promise.all(sockets.map(socket => once(socket, 'listening')))).finally(() => {
    for (const socket of sockets) socket.close()
  })
}

const [name, argument] = process.argv.slice(2)
if (name) {
  // This name server hears nothing, as behind a partition.
  const server = dgram.createSocket('udp4').bind(53, '127.0.0.1')
  await once(server, 'listening')
  // The user nobody has no capabilities.
  process.setuid(65_534)
  console.log(await { lookup, resolve, families, connect, listen, openSockets }[name](argument))
  server.close()
}
