// Answers each text with itself. The arguments are names from SERVERS.
import http from 'node:http'
import http2 from 'node:http2'
import https from 'node:https'
import net from 'node:net'
import tls from 'node:tls'
import { ECHO } from './grpc-methods.mjs'

const identity = { key: process.env.KEY, cert: process.env.CERTIFICATE }
const answer = (request, response) => request.pipe(response)
const ignore = () => {}

const SERVERS = {
  http: () => http.createServer(answer).listen(80),
  https: () => https.createServer(identity, answer).listen(443),
  http2: () => http2.createServer(answer).listen(81),
  'http2+tls': () => http2.createSecureServer(identity, answer).listen(444),
  tls: () => tls.createServer(identity, socket => socket.on('error', ignore).pipe(socket)).listen(445),
  async express() {
    const { default: express } = await import('express')
    express()
      .post('/', express.text(), (request, response) => response.send(request.body))
      .listen(80)
  },
  async fastify() {
    const { default: fastify } = await import('fastify')
    await fastify()
      .post('/', async request => request.body)
      .listen({ host: '::', port: 80 })
  },
  async ws() {
    const { WebSocketServer } = await import('ws')
    new WebSocketServer({ port: 82, perMessageDeflate: { threshold: 0 } }).on('connection', socket =>
      socket.on('error', ignore).on('message', text => socket.send(text)),
    )
  },
  async grpc() {
    const { Server, ServerCredentials } = await import('@grpc/grpc-js')
    const server = new Server()
    server.addService({ echo: ECHO }, { echo: (call, done) => done(null, call.request) })
    server.bindAsync('0.0.0.0:50051', ServerCredentials.createInsecure(), ignore)
  },
  async 'socket.io'() {
    const { Server } = await import('socket.io')
    new Server(83).on('connection', socket => socket.on('echo', (text, done) => done(text)))
  },
  async mqtt() {
    const { Aedes } = await import('aedes')
    const broker = await Aedes.createBroker()
    net.createServer(broker.handle).listen(1883)
    setInterval(() => broker.publish({ topic: 'news', payload: 'none' }), 5000)
  },
}

for (const name of process.argv.slice(2)) await SERVERS[name]()
