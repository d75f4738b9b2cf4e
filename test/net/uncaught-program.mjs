// The program of uncaught.test.ts: listeners throw in the middle of one read, and it prints what was reported.
// Arguments: "kernel" or "stack", and the server's key and certificate.
import { once } from 'node:events'
import http from 'node:http'
import http2 from 'node:http2'
import net from 'node:net'
import { nextTick } from 'node:process'
import tls from 'node:tls'
import { checkNodeConfig, Node } from '../../dist/node/index.js'
import { createServer, netOn, serve } from '../../dist/socket/net.js'

const [where, key, cert] = process.argv.slice(2)
const node =
  where === 'stack' && (await Node.start(checkNodeConfig({ version: 1, name: 'n', control: false })))
const { connect } = /** @type {typeof net} */ (node ? netOn(node) : net)
/** @type {string[]} */
const seen = []
process.on('uncaughtException', error => seen.push(`uncaught: ${error.message}`))

/** @param {string} message */
const throwing = message => () => {
  throw new Error(message)
}

/** @param {net.Server} server @returns {Promise<net.Socket>} a client of it */
async function call(server) {
  if (node) serve(server, createServer(node))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return connect(/** @type {net.AddressInfo} */ (server.address()).port, '127.0.0.1')
}

for (const isSecure of [false, true]) {
  const server = isSecure ? http2.createSecureServer({ key, cert }) : http2.createServer()
  const plain = await call(server.on('request', (_request, response) => response.end('hello')))
  const secure = { socket: plain, ca: cert, servername: 'stack.test', ALPNProtocols: ['h2'] }
  const session = http2.connect('http://stack.test', {
    createConnection: () => (isSecure ? tls.connect(secure) : plain),
  })
  /** @param {string} name */
  const ask = async name => {
    const request = session.request().on('response', () => nextTick(throwing(`tick ${name}`)))
    request.on('response', throwing(`response ${name}`))
    await once(request.on('data', throwing(`data ${name}`)), 'end')
  }
  await Promise.all([ask('a'), ask('b')])
  // This runs within a read too, but here the exception is the program's to catch.
  try {
    session.on('own', throwing('own')).emit('own')
  } catch (error) {
    seen.push(`caught: ${error}`)
  }
}

const server = http.createServer()
const client = await call(server)
client.write('POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\nx')
await new Promise(resolve =>
  server.on('request', request => request.on('data', resolve).on('data', throwing('body'))),
)
await new Promise(resolve => setImmediate(resolve))
console.log(JSON.stringify(seen.sort()))
process.exit(0)
