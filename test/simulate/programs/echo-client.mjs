// Calls echo-server.mjs on the host "server". The argument is a name from CLIENTS.
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import http from 'node:http'
import http2 from 'node:http2'
import https from 'node:https'
import { text as readText } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import tls from 'node:tls'
import { promisify } from 'node:util'
import { ECHO } from './grpc-methods.mjs'

const TIMEOUT_MS = 10_000
const trust = { ca: process.env.CERTIFICATE, servername: 'stack.test' }
const post = { method: 'POST', headers: { 'content-type': 'text/plain' } }
const ignore = () => {}

const overHttp = (module, options) => async (text, signal) => {
  const request = module.request({ host: 'server', signal, ...post, ...options }).on('error', ignore)
  const [response] = await once(request.end(text), 'response')
  return readText(response)
}

function overHttp2(url, options) {
  let session
  return (text, signal) => {
    if (!session || session.destroyed || session.closed)
      session = http2.connect(url, options).on('error', ignore)
    return readText(session.request({ ':method': 'POST' }, { signal }).end(text))
  }
}

/** Each returns a function that makes one call. Where the package has a time-out of its own, it uses that. */
const CLIENTS = {
  http: () => overHttp(http),
  https: () => overHttp(https, trust),
  http2: () => overHttp2('http://server:81'),
  'http2+tls': () => overHttp2('https://server:444', trust),
  tls: () => (text, signal) =>
    readText(tls.connect({ host: 'server', port: 445, signal, ...trust }).end(text)),
  fetch: () => async (body, signal) => (await fetch('http://server/', { ...post, body, signal })).text(),
  async undici() {
    const { request } = await import('undici')
    return async body =>
      (await request('http://server/', { ...post, body, headersTimeout: TIMEOUT_MS })).body.text()
  },
  async ws() {
    const { WebSocket } = await import('ws')
    let socket
    return async (text, signal) => {
      if (socket?.readyState !== WebSocket.OPEN) {
        socket = new WebSocket('ws://server:82').on('error', ignore)
        await once(socket, 'open', { signal })
      }
      socket.send(text)
      return String((await once(socket, 'message', { signal }))[0])
    }
  },
  async grpc() {
    const { credentials, makeGenericClientConstructor } = await import('@grpc/grpc-js')
    const Client = makeGenericClientConstructor({ echo: ECHO })
    const client = new Client('server:50051', credentials.createInsecure())
    return text => promisify(client.echo).call(client, text, { deadline: Date.now() + TIMEOUT_MS })
  },
  async 'socket.io'() {
    const { io } = await import('socket.io-client')
    const socket = io('http://server:83')
    return text => socket.timeout(TIMEOUT_MS).emitWithAck('echo', text)
  },
  async mqtt() {
    const { default: mqtt } = await import('mqtt')
    const client = mqtt.connect('mqtt://server').on('error', ignore)
    await client.subscribeAsync('echo')
    return async (text, signal) => {
      client.publish('echo', text)
      return String((await once(client, 'message', { signal }))[1])
    }
  },
}

const call = await CLIENTS[process.argv[2]]()

export const echo = text => call(text, AbortSignal.timeout(TIMEOUT_MS))

/** Calls at random times, with random texts, and logs each outcome. */
export async function chatter() {
  for (;;) {
    const text = randomUUID().repeat(1 + Math.random() * 60)
    const answer = await echo(text).catch(ignore)
    console.log(answer === text ? 'answered' : 'failed', Date.now(), performance.now())
    await sleep(Math.random() * 8000)
  }
}
