// Moves data through the layer that its parent names, and answers with the number of bytes that arrived.
import { once } from 'node:events'
import http from 'node:http'
import net from 'node:net'
import tls from 'node:tls'
import { defineConnectionModule } from 'putnext/connection'
import * as ours from 'putnext/net'
import { checkNodeConfig, Node } from 'putnext/node'
import { RpcClient, RpcServer, rpcHandler, rpcProcedures } from 'putnext/rpc'
import { connectStore } from 'putnext/store'
import { XdrOpaque, xdrOpaque, xdrOpaqueView, xdrUint } from 'putnext/xdr'

/** @typedef {{ layer: string, bytes: number, isOnStack: boolean }} Job */

const { directory, key, cert } = JSON.parse(process.argv[2] ?? '')
const ADDRESS = '127.0.0.1'
const chunk = Buffer.alloc(64 * 1024)
const value = Buffer.alloc(1024 * 1024)
const config = { version: 1, name: `copies${process.pid}`, services: { store: { directory: 'store' } } }
const node = await Node.start(checkNodeConfig(config), { directory })
const store = await connectStore(node, { address: ADDRESS })

const PROGRAM = { name: 'SINK', program: 0x2000_0001, version: 1 }
const { copied, viewed } = rpcProcedures(PROGRAM.program, PROGRAM.version, {
  copied: [1, 'COPIED', xdrOpaque(), xdrUint],
  viewed: [2, 'VIEWED', xdrOpaqueView(), xdrUint],
})
const handlers = [rpcHandler(copied, data => data.length), rpcHandler(viewed, data => data.length)]
await new RpcServer(node).add({ ...PROGRAM, handlers }).listen({ port: 7000 })
const client = await RpcClient.connect(node, { address: ADDRESS, port: 7000, transport: 'tcp' })

const unchanged = defineConnectionModule({ name: 'unchanged', open: () => null })
/** @param {any} socket */
function withModule(socket) {
  socket._handle.tcp.connection.stream.push(unchanged)
  return socket
}

/**
 * @param {Job} job
 * @param {(read: (stream: import('node:stream').Readable) => void) => net.Server} makeServer
 * @param {(to: { host: string, port: number, ca: string }) => import('node:stream').Writable} connect
 */
async function transfer({ bytes, isOnStack }, makeServer, connect) {
  let received = 0
  const server = makeServer(stream =>
    stream.on('data', data => (received += data.length)).on('end', () => server.emit('received')),
  )
  if (isOnStack) ours.serve(server, ours.createServer(node))
  await once(server.listen(0, ADDRESS), 'listening')
  const { port } = /** @type {net.AddressInfo} */ (server.address())
  const out = connect({ host: ADDRESS, port, ca: cert })
  for (let sent = 0; sent < bytes; sent += chunk.length) if (!out.write(chunk)) await once(out, 'drain')
  out.end()
  await once(server, 'received')
  return received
}

/** @param {Job} job @param {() => Promise<number>} call */
async function repeat({ bytes }, call) {
  let done = 0
  while (done < bytes) done += await call()
  return done
}

/** @type {Record<string, (job: Job) => Promise<number>>} */
const LAYERS = {
  'net.Socket': job =>
    transfer(job, net.createServer, to => (job.isOnStack ? ours.connect(node, to) : net.connect(to))),
  'HTTP upload': job =>
    transfer(job, http.createServer, to =>
      http.request({ ...to, method: 'POST', agent: job.isOnStack && ours.createAgent(node) }),
    ),
  TLS: job =>
    transfer(
      job,
      read => tls.createServer({ key, cert }, read),
      to => (job.isOnStack ? ours.connectTls(node, to) : tls.connect(to)),
    ),
  'connection module': job =>
    transfer(
      job,
      read => net.createServer(socket => read(withModule(socket))),
      to => {
        const socket = ours.connect(node, to, () => withModule(socket))
        return socket
      },
    ),
  RPC: job => repeat(job, () => client.call(copied, chunk)),
  'RPC with views': job => repeat(job, () => client.call(viewed, XdrOpaque.of(chunk))),
  'store put': job => repeat(job, () => store.put('key', value).then(() => value.length)),
  'store get': job => repeat(job, async () => (await store.get('key'))?.value.length ?? Number.NaN),
}

await store.put('key', value)
process.on('message', async (/** @type {Job} */ job) => process.send?.(await LAYERS[job.layer]?.(job)))
process.on('disconnect', () => process.exit())
process.send?.(0)
