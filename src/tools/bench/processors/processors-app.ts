/**
 * The server of `bench processors`: a plain program for Node.js, which is the same on a node and on the kernel's
 * sockets. Arguments: its kind, its port, the steps of computing for each request, and the workers of `node:cluster`.
 */

import cluster from 'node:cluster'
import http from 'node:http'
import { createRequire } from 'node:module'
import net from 'node:net'
import { compute, REQUEST_BYTES, type ServerKind } from './processors-work.ts'

const [kind, ...numbers] = process.argv.slice(2) as [ServerKind, ...string[]]
const [port = 0, steps = 0, workers = 0] = numbers.map(Number)

/** Answers each request with its own bytes. */
function serveRequests(socket: net.Socket): void {
  let rest = 0
  socket.on('error', () => {})
  socket.on('data', (data: Buffer) => {
    for (rest += data.length; rest >= REQUEST_BYTES; rest -= REQUEST_BYTES) compute(steps)
    socket.write(data)
  })
}

/** Express comes without types. */
type Express = http.RequestListener & {
  get(path: string, handler: (request: unknown, response: { json(body: object): unknown }) => void): void
}

function makeServer(): net.Server {
  if (kind === 'net') return net.createServer({ noDelay: true }, serveRequests)
  if (kind === 'http') return http.createServer((_request, response) => response.end(`${compute(steps)}\n`))
  const app = (createRequire(import.meta.url)('express') as () => Express)()
  app.get('/', (_request, response) => void response.json({ hello: 'world' }))
  return http.createServer(app)
}

if (workers === 0 || cluster.isWorker) makeServer().listen(port)
else {
  let listening = 0
  cluster.on('listening', () => {
    if (++listening === workers) console.log('{"ready":true}')
  })
  process.on('SIGTERM', () => {
    for (const worker of Object.values(cluster.workers!)) worker!.process.kill()
  })
  for (let i = 0; i < workers; i++) cluster.fork()
}
