/**
 * A program that joins the machine's ports to servers on a kernel host, in whose namespace it runs. It inherits the
 * sockets from descriptor 3 on, and then one of `openUserLookup`. Its arguments are the list of their targets, as
 * `80,53/udp4`, and the host's addresses.
 */
import { createSocket, type SocketType } from 'node:dgram'
import { connect, createServer, isIP, type LookupFunction } from 'node:net'
import { relayDatagrams } from '../../../node/process/datagram-relay.ts'
import { processPortImpairer } from '../../../node/process/port-impairer.ts'
import { userOfClient } from '../../../stack/host/local-user.ts'
import { relay } from '../../../stack/socket/relay.ts'
import { relayExternalClient } from './external-connection.ts'

const CONNECTIONS_MAX = 1_024
const [list = '', ...own] = process.argv.slice(2)
const targets = list.split(',')
/** A server may listen on any one of these. */
const addresses = [...own, '127.0.0.1', '::1'].map(address => ({ address, family: isIP(address) }))
const lookup: LookupFunction = (_name, _options, found) => process.nextTick(found, null, addresses)
const options = { allowHalfOpen: true, noDelay: true }

function serveTcp(fd: number, port: number): void {
  const target = { ...options, port, lookup, autoSelectFamily: true }
  const listener = createServer(options, socket => {
    const isOwn = userOfClient(socket, 3 + targets.length) === 'own'
    const { remoteAddress } = socket
    processPortImpairer(port)!.admit(socket, client => {
      if (isOwn) void relay(client, connect(target))
      else void relayExternalClient(client, remoteAddress, localPort => connect({ ...target, localPort }))
    })
  })
  listener.maxConnections = CONNECTIONS_MAX
  listener.on('error', ({ message }) => process.stderr.write(`port ${port}: ${message}\n`)).listen({ fd })
}

function serveUdp(fd: number, port: number, type: SocketType): void {
  const { address, family } = addresses[0]!
  relayDatagrams(createSocket(type).bind({ fd }), {
    impairer: processPortImpairer(port),
    open: async () => ({ socket: createSocket(family === 4 ? 'udp4' : 'udp6'), address, port }),
  })
}

for (const [i, target] of targets.entries()) {
  const [port, udp] = target.split('/')
  if (udp === undefined) serveTcp(3 + i, Number(port))
  else serveUdp(3 + i, Number(port), udp as SocketType)
}
