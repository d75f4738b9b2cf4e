// The servers and clients that the probes of tls, http, https and http2 share.
import { CA, KEY, ORIGIN } from './certificates.mjs'
import { next, received } from './observe.mjs'

export const HOST = '127.0.0.1'
/** Options of a TLS server. */
export const IDENTITY = { key: KEY, cert: ORIGIN }
/** Options of a TLS client that accepts `IDENTITY`. */
export const TRUST = { ca: CA }

export const turn = () => new Promise(resolve => setImmediate(resolve))
export const codeOf = error => error.code ?? error.message
export const ignoreErrors = emitter => emitter.on('error', () => {})
export const pick = (object, keys) => Object.fromEntries(keys.split(' ').map(key => [key, object[key]]))

/** Resolves to all arguments of the next such event. */
export const nextArguments = (emitter, event) =>
  new Promise(resolve => emitter.once(event, (...args) => resolve(args)))

/** Calls `observe` for each entry of a table, one after another. Returns the results under the same keys. */
export async function forEach(table, observe) {
  const results = {}
  for (const [key, value] of Object.entries(table)) results[key] = await observe(value, key)
  return results
}

/** Resolves to the body of the response to an HTTP/1 request, or to the code of its error. */
export const bodyOf = request =>
  new Promise(resolve =>
    request
      .on('response', response => resolve(received(response)))
      .on('error', error => resolve(`<${codeOf(error)}>`)),
  )

/** Collects what a socket receives. `until(end)` resolves to the text so far once it contains `end`. */
export function reader(socket) {
  let text = ''
  socket.on('data', data => (text += data.toString('latin1')))
  return {
    async until(end) {
      while (!text.includes(end)) await next(socket, 'data')
      return withoutDate(text)
    },
  }
}

export const withoutDate = text => text.replace(/Date: .*GMT/g, 'Date: *')

/** Sends text to a port, and resolves to all that comes back until the server ends the connection. */
export async function exchange({ net, own }, port, text) {
  const socket = own(net.connect(port, HOST))
  socket.write(text, 'latin1')
  return withoutDate(await received(socket))
}

/** Returns the text of a request without a body, after which the server closes the connection. */
export const lastRequest = (headers = '') =>
  `GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n${headers}\r\n`

// ---- every kind of server and client

const onRequest = answer => async (request, response) => response.end(await answer(request.socket))

/** Functions that make a server of each kind. `answer(socket)` gives the text for each client, or a promise of it. */
export const SERVERS = {
  tls: ({ tls }, options, answer) =>
    tls.createServer({ ...IDENTITY, ...options }, async socket =>
      ignoreErrors(socket).end(await answer(socket)),
    ),
  http: ({ http }, options, answer) => http.createServer(options, onRequest(answer)),
  https: ({ https }, options, answer) => https.createServer({ ...IDENTITY, ...options }, onRequest(answer)),
  http2: ({ http2 }, options, answer) => http2.createServer(options, onRequest(answer)),
  'http2 with TLS': ({ http2 }, options, answer) =>
    http2.createSecureServer({ ...IDENTITY, ...options }, onRequest(answer)),
}

function openTls({ tls, own }, where, options) {
  const socket = own(tls.connect({ ...TRUST, ...where, ...options }))
  return { socket, answer: received(socket), close: () => socket.destroy() }
}

async function openRequest(module, own, agentOptions, requestOptions) {
  const agent = own(new module.Agent(agentOptions))
  const request = own(module.get({ agent, ...requestOptions }))
  const answer = bodyOf(request)
  const socket = await Promise.race([next(request, 'socket'), answer.then(() => null)])
  return { socket, answer, close: () => agent.destroy() }
}

function openHttp2({ http2, own }, scheme, { host, port }, options) {
  const name = host.includes(':') ? `[${host}]` : host
  const session = own(http2.connect(`${scheme}://${name}:${port}`, { ...TRUST, ...options }))
  const failure = next(ignoreErrors(session), 'error').then(error => `<${codeOf(error)}>`)
  const text = received(session.request()).then(body => (body.includes('STREAM_CANCEL') ? failure : body))
  return { socket: session.socket, answer: Promise.race([failure, text]), close: () => session.destroy() }
}

/**
 * Each way to give options to a client's socket, with the kind of server that it needs. `open(tools, where, options)`
 * returns `{ socket, answer, close }` before the socket has connected.
 */
export const CLIENTS = {
  'tls.connect': { server: 'tls', open: openTls },
  'http.Agent': {
    server: 'http',
    open: ({ http, own }, where, options) => openRequest(http, own, options, where),
  },
  'http.get': {
    server: 'http',
    open: ({ http, own }, where, options) => openRequest(http, own, {}, { ...where, ...options }),
  },
  'https.Agent': {
    server: 'https',
    open: ({ https, own }, where, options) => openRequest(https, own, { ...TRUST, ...options }, where),
  },
  'https.get': {
    server: 'https',
    open: ({ https, own }, where, options) => openRequest(https, own, TRUST, { ...where, ...options }),
  },
  'http2.connect': { server: 'http2', open: (tools, ...rest) => openHttp2(tools, 'http', ...rest) },
  'http2.connect with TLS': {
    server: 'http2 with TLS',
    open: (tools, ...rest) => openHttp2(tools, 'https', ...rest),
  },
}

/** Opens a client that suits this kind of server. */
export function clientOf(kind, tools, port, options = {}, host = HOST) {
  return Object.values(CLIENTS)
    .find(({ server }) => server === kind)
    .open(tools, { host, port }, options)
}

// ---- one connection

/**
 * Connects a TLS client to a new server, and waits for the first bytes from the server.
 * @returns `{ client, port, peer, raw }`, where `raw` is the socket below `peer`; or `{ error }`, the client's
 */
export async function securePair(
  { tls, listen, own },
  serverOptions = {},
  clientOptions = {},
  prepare = () => {},
) {
  const server = tls.createServer({ ...IDENTITY, ...serverOptions })
  const accepted = next(server, 'secureConnection').then(peer => own(ignoreErrors(peer)))
  accepted.then(peer => peer.write('hello'))
  const raw = next(server, 'connection')
  const port = await listen(server)
  const client = own(tls.connect({ ...TRUST, host: HOST, port, ...clientOptions }))
  prepare({ server, client })
  const first = await Promise.race([next(client, 'data'), next(ignoreErrors(client), 'error')])
  if (first instanceof Error) return { error: codeOf(first) }
  return { client, port, peer: await accepted, raw: await raw }
}

/** Returns an HTTP/2 server and both ends of a session, before the client has connected. */
export async function startHttp2(
  { http2, listen, own },
  serverOptions = {},
  clientOptions = {},
  isSecure = false,
) {
  const server = isSecure
    ? http2.createSecureServer({ ...IDENTITY, ...serverOptions })
    : http2.createServer(serverOptions)
  const accepted = next(server, 'session').then(own)
  const port = await listen(server)
  const url = `${isSecure ? 'https' : 'http'}://${HOST}:${port}`
  return { server, port, accepted, client: own(http2.connect(url, { ...TRUST, ...clientOptions })) }
}

/** Returns an HTTP/2 server and both ends of a session, once each end has the other's settings. */
export async function http2Pair(...args) {
  const { accepted, ...pair } = await startHttp2(...args)
  const settled = session => Promise.all([next(session, 'localSettings'), next(session, 'remoteSettings')])
  const ofPeer = new Promise(resolve => pair.server.once('session', session => resolve(settled(session))))
  await Promise.all([settled(pair.client), ofPeer])
  return { ...pair, peer: await accepted }
}

/** Resolves when the peer has read all that an HTTP/2 session has sent so far. */
export async function roundTrip(session) {
  // A PING overtakes frames that are still queued.
  for (let count = 0; count < 2; count++) await new Promise(resolve => session.ping(resolve))
}
