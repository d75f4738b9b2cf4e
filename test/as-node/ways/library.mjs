// Gives the probes `putnext/net` and `putnext/dgram` in the shape of Node's modules, put together as the guide shows.
import { dgramOn } from 'putnext/dgram'
import {
  connectTls,
  createAgent,
  createSecureAgent,
  createServer,
  createUndiciConnector,
  netOn,
  serve,
} from 'putnext/net'
import { checkNodeConfig, Node } from 'putnext/node'
import { Agent } from 'undici'
import { runAll } from './run-all.mjs'
import { NODE_MODULES } from './run-probe.mjs'
import { SETTINGS_IN_PROCESS } from './tcp-settings.mjs'

const { tls, http, https, http2 } = NODE_MODULES
const node = await Node.start(checkNodeConfig({ version: 1, name: 'probes', control: false, links: [] }))
const net = netOn(node)

/** Returns a module with some members replaced. Other members are read from and written to Node's module. */
const changed = (module, members) =>
  new Proxy(
    {},
    { get: (_, key) => members[key] ?? module[key], set: (_, key, to) => Reflect.set(module, key, to) },
  )

const served = make =>
  new Proxy(make, {
    apply: (_, self, args) => serve(make.apply(self, args), createServer(node)),
    construct: (_, args) => serve(new make(...args), createServer(node)),
  })

const servers = module => ({ createServer: served(module.createServer), Server: served(module.Server) })

const agentClass = (module, create) =>
  new Proxy(module.Agent, { construct: (_, [options]) => create(node, options) })

function connectSecurely(...args) {
  const find = type => args.find(arg => typeof arg === type)
  const where =
    typeof args[0] === 'object' ? {} : { port: args[0], ...(find('string') && { host: find('string') }) }
  return connectTls(node, { ...where, ...find('object') }, find('function'))
}

function connectHttp2(authority, ...rest) {
  const createConnection = (url, options) => {
    const where = { host: url.hostname.replace(/^\[|\]$/g, ''), port: url.port, ...options }
    if ((url.protocol ?? options.protocol) === 'http:') return net.connect(where)
    const named = net.isIP(where.host) ? {} : { servername: where.servername || where.host }
    return connectTls(node, { ALPNProtocols: ['h2'], ...where, ...named })
  }
  const options = { createConnection, ...rest.find(arg => typeof arg === 'object') }
  return http2.connect(
    authority,
    options,
    rest.find(arg => typeof arg === 'function'),
  )
}

/** Node's function would install agents on the kernel's sockets. */
function setGlobalProxyFromEnv(proxyEnv) {
  const usual = [http.globalAgent, https.globalAgent]
  http.globalAgent = createAgent(node, { proxyEnv })
  https.globalAgent = createSecureAgent(node, { proxyEnv })
  return () => ([http.globalAgent, https.globalAgent] = usual)
}

function WebSocket(url) {
  return new http.WebSocket(url, { dispatcher: new Agent({ connect: createUndiciConnector(node) }) })
}

http.globalAgent = createAgent(node, http.globalAgent.options)
https.globalAgent = createSecureAgent(node, https.globalAgent.options)

await runAll({
  ...NODE_MODULES,
  ...SETTINGS_IN_PROCESS,
  net,
  dgram: dgramOn(node),
  tls: changed(tls, { ...servers(tls), connect: connectSecurely }),
  http: changed(http, {
    ...servers(http),
    Agent: agentClass(http, createAgent),
    setGlobalProxyFromEnv,
    WebSocket,
  }),
  https: changed(https, { ...servers(https), Agent: agentClass(https, createSecureAgent) }),
  http2: changed(http2, {
    createServer: served(http2.createServer),
    createSecureServer: served(http2.createSecureServer),
    connect: connectHttp2,
  }),
})
