// The programs that meet the known bugs. The argument is the package, in its faulty or its fixed version.
const { once } = require('node:events')
const http = require('node:http')
const net = require('node:net')
const { setTimeout: sleep } = require('node:timers/promises')

const load = () => require(process.argv[2])
const logError = error => console.log(error.code ?? error.message)
/** Unlike `once`, it goes on waiting after an error. */
const event = (emitter, name) => new Promise(resolve => emitter.once(name, resolve))
let client

exports.waitFor = name => event(client, name)
exports.call = (method, ...args) => client[method](...args)

exports.connectMqtt = async options => {
  client = (await load().connectAsync('mqtt://server', options)).on('error', logError)
}

exports.keepPublishing = () => {
  setInterval(() => client.publish('temperature', '21'), 5000)
}

/** Closes an idle connection after exactly the 5 s that it announces. */
exports.serveHttp = () => {
  http
    .createServer({ keepAliveTimeout: 0 }, (_, response) =>
      response.setHeader('Connection', 'keep-alive').setHeader('Keep-Alive', 'timeout=5').end(),
    )
    .setTimeout(5000)
    .listen(80)
}

exports.postNearEndOfKeepAlive = async () => {
  client = new (load().Client)('http://server')
  for (let count = 0; count < 20; count++) {
    await client.request({ method: 'POST', path: '/' }).then(({ body }) => body.dump(), logError)
    await sleep(4950 + Math.random() * 50)
  }
}

/** Resolves when the first call is cancelled. */
exports.serveGrpc = async () => {
  const { WATCH } = await import('./grpc-methods.mjs')
  const { Server, ServerCredentials } = load()
  const server = new Server({ 'grpc.keepalive_time_ms': 10_000, 'grpc.keepalive_timeout_ms': 5000 })
  server.bindAsync('0.0.0.0:50051', ServerCredentials.createInsecure(), () => {})
  const call = await new Promise(watch => server.addService({ watch: WATCH }, { watch }))
  call.write('begun')
  await event(call, 'cancelled')
}

exports.watchGrpc = async () => {
  const { WATCH } = await import('./grpc-methods.mjs')
  const { credentials, makeGenericClientConstructor } = load()
  const Client = makeGenericClientConstructor({ watch: WATCH })
  await once(new Client('server:50051', credentials.createInsecure()).watch('all'), 'data')
}

exports.connectSocketIo = async () => {
  client = load().io('http://server:83')
  await event(client, 'connect')
}

/** Redis cannot be a host. The bugs are in the client's handling of connections, so OK to every command is enough. */
exports.serveRedis = () => {
  const answer = commands => '+OK\r\n'.repeat(String(commands).match(/^\*/gm).length)
  net
    .createServer(socket => socket.on('error', logError).on('data', data => socket.write(answer(data))))
    .listen(6379)
}

exports.connectRedis = async options => {
  const Redis = load().default
  client = new Redis({ host: 'server', enableReadyCheck: false, ...options }).on('error', logError)
  await client.set('drink', 'tea')
}
