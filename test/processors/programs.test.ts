// @module-tag heavy
/** Services and programs on a node with two processors, on the built package. The loopback is their only link. */
import { execFile } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, describe, expect, it } from 'vitest'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { ROOT } from '../project/tree.ts'
import { TestAuthority } from '../support/trust.ts'
import { HANG_MS } from '../support/until.ts'

const reason = missing('shim')
mkdirSync(join(ROOT, 'build'), { recursive: true })
const folder = mkdtempSync(join(ROOT, 'build/processors-'))
/** The path of a Unix socket must be short. */
const sockets = mkdtempSync(join(tmpdir(), 'pxp-'))
afterAll(() => {
  for (const each of [folder, sockets]) rmSync(each, { recursive: true })
})

/** @returns its path, as source text */
function file(name: string, text: string): string {
  writeFileSync(join(folder, name), text)
  return JSON.stringify(join(folder, name))
}

const HEAD = `
  import { once } from 'node:events'
  import { text } from 'node:stream/consumers'
  import { setTimeout as delay } from 'node:timers/promises'
  import { createSocket } from 'putnext/dgram'
  import { connect, createServer } from 'putnext/net'
  import { checkNodeConfig, Node } from 'putnext/node'
  const configOf = keys => checkNodeConfig({ version: 1, name: 'n1', processors: 2, ...keys })
  const start = keys => Node.start(configOf(keys))
  const ask = (host, port) => text(connect(host, port, '127.0.0.1')).catch(error => error.code)
  const outcome = (socket, event) => once(socket, event).then(() => 'ok', error => error.code).finally(() => socket.close())
  const listens = (host, port) => outcome(createServer(host).listen(port), 'listening')
  const binds = (host, port) => outcome(createSocket(host, 'udp4').bind(port), 'listening')
  const until = async condition => { while (!(await condition())) await delay(5) }
`
let programs = 0

/** @returns the lines that it prints, and how it failed */
async function run(text: string): Promise<string[]> {
  const path = JSON.parse(file(`main${++programs}.mjs`, HEAD + text))
  const { stdout, failure } = await promisify(execFile)(process.execPath, [path], { timeout: HANG_MS }).then(
    ({ stdout }) => ({ stdout, failure: '' }),
    ({ stdout, code, stderr }) => ({ stdout, failure: `exit ${code}: ${stderr}` }),
  )
  return [...stdout.split('\n'), failure].filter(Boolean)
}

/** Each instance has a port of its own, since the loopback prefers the processor that a connection comes from. */
const SERVICE = file(
  'service.mjs',
  `import { createSocket } from 'putnext/dgram'
  import { createServer } from 'putnext/net'
  export default {
    processors: options => options.on ?? 'all',
    start({ port, udp }, { host, processor: { index, count } }) {
      const all = [createServer(host, socket => socket.on('error', () => {}).end(index + ' of ' + count)).listen(port + index)]
      if (udp) all.push(createSocket(host, 'udp4').bind(port + index))
      return { health: () => (index === 1 && udp ? 'tired' : null), close: () => all.forEach(each => each.close()) }
    },
  }`,
)

describe.skipIf(reason !== '')(titleWithSkipReason('programs on several processors', reason), () => {
  it('a service runs on as many as it says, has its ports on all, and is changed there', async () => {
    const said = await run(`
      const own = (more = {}) => ({ a: { module: ${SERVICE}, port: 7000, udp: true }, b: { module: ${SERVICE}, port: 8000, on: 1 }, ...more })
      const node = await start({ services: { echo: true, own: own() } })
      console.log(await ask(node, 7000), await ask(node, 7001), await ask(node, 8001))
      console.log(await listens(node, 7001), await binds(node, 7001), await listens(node, 8001))
      console.log(node.services.health().problems.join())
      node.config = configOf({ services: { own: own({ a: { module: ${SERVICE}, port: 7001 } }) } })
      await node.services.change()
      console.log(await ask(node, 7001), await ask(node, 7002), await binds(node, 7001), await listens(node, 7))
      console.log((await node.close()).arenaWhole)`)
    expect(said).toEqual([
      '0 of 2 1 of 2 ECONNREFUSED',
      'EADDRINUSE EADDRINUSE ok',
      'on thread 1, the service a is unhealthy: tired',
      '0 of 2 1 of 2 ok ok',
      'true',
    ])
  })

  it("all have the first one's rules, certificate and revocations", async () => {
    const authority = new TestAuthority()
    const trust = authority.config('n1', { names: ['127.0.0.1'] })
    const [alice, bob] = [authority.issue('person:alice'), authority.issue('person:bob')]
    const renewed = authority.issue('n1', { names: ['127.0.0.1', 'renewed'] })
    const list = [...authority.revoke(alice)]
    const said = await run(`
      import { connectTls } from 'putnext/net'
      import { parseRevocationList } from '${ROOT}/dist/trust/certificates/revocation-list.js'
      import { trustOf } from '${ROOT}/dist/transport/trust.js'
      const { trust, alice, bob, renewed, list } = ${JSON.stringify({ trust, alice, bob, renewed, list })}
      const node = await start({
        trust: { ...trust, allow: { a: ['person:alice'] } },
        services: { own: { a: { module: ${SERVICE}, port: 7000 } } },
      })
      let names
      const call = ({ key, chain }) => {
        const socket = connectTls(node, { host: '127.0.0.1', port: 7001, ca: trust.root, key, cert: chain })
        socket.on('secureConnect', () => (names = socket.getPeerCertificate().subjectaltname))
        return text(socket).then(said => said || 'refused', () => 'refused')
      }
      console.log(await call(alice), await call(bob))
      const { credentials } = trustOf(node.runtime)
      credentials.own = renewed
      await until(async () => (await call(alice)) && names.includes('renewed'))
      credentials.replaceRevocations(parseRevocationList(Uint8Array.from(list)))
      await until(async () => (await call(alice)) === 'refused')
      await node.close()`)
    expect(said).toEqual(['1 of 2 refused'])
  })

  it('an unchanged program has the sockets of its processor, and one port for listen(0)', async () => {
    const app = file(
      'app.cjs',
      `const http = require('node:http')
      const net = require('node:net')
      const index = process.env.PUTNEXT_PROCESSOR
      const server = http.createServer((_request, response) => response.end(index))
      process.on('uncaughtException', error => report(error.message))
      const report = text => new net.Socket().connect(9, '127.0.0.1').end(index + ' ' + text)
      if (require.main === module)
        server.listen(0, async () => {
          const { port } = server.address()
          const answer = await (await fetch('http://web:' + port)).text()
          class Own extends net.Socket {}
          new Own().connect(9, '127.0.0.1').on('error', error => {
            throw new Error([port, answer, process.argv[2], error.code].join(' '))
          })
        })
      process.on('exit', code => index === '1' && console.log('ends with', code))
      net.createServer(() => (console.log('bye'), process.exit(7))).listen(100 + Number(index))`,
    )
    const said = await run(`
      const node = await start({ hosts: { web: ['127.0.0.1'] }, services: { own: { log: ${file(
        'log.mjs',
        `import { createServer } from 'putnext/net'
        globalThis.reports = []
        export const start = (_, { host }) => void createServer(host, socket => socket.on('data', data => reports.push(String(data)))).listen(9)`,
      )} }, app: { module: ${app}, args: ['-v'] } } })
      await until(() => reports.length === 2)
      const port = reports[0].split(' ')[1]
      console.log(reports.sort().join('\\n').replaceAll(port, 'PORT'))
      await ask(node, 101)`)
    expect(said).toEqual(['0 PORT 0 -v ENOTSUP', '1 PORT 1 -v ENOTSUP', 'bye', 'ends with 7', 'exit 7: '])
  })

  it.each([1, 2])(
    'a program sees a process, and the limit of a file is one, with %i processors',
    async processors => {
      const app = file(
        'plain.mjs',
        `import dgram from 'node:dgram'
      import { isMainThread, parentPort, workerData } from 'node:worker_threads'
      console.log(isMainThread, parentPort, workerData, typeof require, typeof module, typeof __dirname)
      const socket = dgram.createSocket('udp4')
      for (let i = 0; i < 5; i++) await new Promise(sent => socket.send('x', 9, '127.0.0.1', sent))
      socket.close()`,
      )
      const filter =
        'table ip t { chain o { type filter hook output priority 0; udp dport 9 limit rate 1/day burst 3 packets counter; }; }'
      const said = await run(`
      const node = await start({ processors: ${processors}, filter: '${filter}', services: { app: ${app} } })
      const { rules } = (await node.network.filter()).list(false, await node.whole?.filterTallies())
      console.log(/counter packets \\d+/.exec(rules)[0])
      await node.close()`)
      expect(said).toEqual([
        ...new Array(processors).fill('true null null undefined undefined undefined'),
        'counter packets 3',
      ])
    },
  )

  it('each instance logs through the descriptors, and a logger writes its buffer at the end', async () => {
    const app = file(
      'logs.cjs',
      `const pino = require('pino')
      const { stdin, stdout, stderr } = process
      const index = process.env.PUTNEXT_PROCESSOR
      require('node:fs').writeSync(stdout.fd, [index, stdin.fd, stdout.fd, stderr.fd].join(' ') + '\\n')
      const buffered = pino.destination({ dest: stdout.fd, sync: false, minLength: 4096 })
      // Pino holds its destinations weakly, so a logger that nothing refers to may be collected with its buffer.
      exports.logger = pino({ base: null, timestamp: false }, buffered)
      exports.logger.info(index)`,
    )
    const said = await run(`await (await start({ services: { app: ${app} } })).close()`)
    expect(said.sort()).toEqual(['0 0 1 2', '1 0 1 2', '{"level":30,"msg":"0"}', '{"level":30,"msg":"1"}'])
  })

  it('an uncaught error of a further processor ends the process', async () => {
    const app = file(
      'throws.mjs',
      `import net from 'node:net'\nnet.createServer(() => { throw new Error('a slip') }).listen(80 + Number(process.env.PUTNEXT_PROCESSOR))`,
    )
    const said = await run(`await ask(await start({ services: { app: ${app} } }), 81)`)
    expect(said).toEqual([expect.stringMatching(/^exit 1: .*a slip/s)])
  })

  it('a process that handles the error of a further processor keeps that processor', async () => {
    const service = file(
      'slips.mjs',
      `import { createServer } from 'putnext/net'
      export const processors = 'all'
      export const start = (_, { host, processor }) => void createServer(host, socket => {
        socket.end('here')
        setImmediate(() => { throw new Error('thrown') })
        Promise.reject(new Error('rejected'))
      }).listen(80 + processor.index)`,
    )
    const said = await run(`
      const errors = []
      for (const event of ['uncaughtException', 'unhandledRejection'])
        process.on(event, error => errors.push(event + ' ' + error.message))
      const node = await start({ services: { own: { a: { module: ${service} } } } })
      await ask(node, 81)
      await until(() => errors.length === 2)
      console.log(errors.sort().join(), await ask(node, 81))
      await node.close()`)
    expect(said).toEqual(['uncaughtException thrown,unhandledRejection rejected here'])
  })

  it('the process lives as long as an instance on any processor has work, and its data is delivered', async () => {
    const app = file(
      'outlives.mjs',
      `import dgram from 'node:dgram'
      import net from 'node:net'
      import { text } from 'node:stream/consumers'
      if (process.env.PUTNEXT_PROCESSOR === '1') {
        const udp = new dgram.Socket('udp4').on('message', () => {
          udp.close()
          net.connect(80, '127.0.0.1').unref().end(Buffer.alloc(1e6))
        })
        udp.bind(53, () => setTimeout(() => dgram.createSocket('udp4').unref().send('x', 53, '127.0.0.1'), 100))
      } else net.createServer(async socket => console.log((await text(socket)).length)).listen(80).unref()`,
    )
    expect(await run(`await start({ services: { app: ${app} } })`)).toEqual(['1000000'])
  })

  it("a close keeps the first one's services for the others', and all processors for the data of one", async () => {
    const service = file(
      'farewell.mjs',
      `import { text } from 'node:stream/consumers'
      import { connect, createServer } from 'putnext/net'
      export const processors = 'all'
      export function start(_, { host, processor: { index } }) {
        if (index === 0) {
          const server = createServer(host, socket => socket.end('still here')).listen(80)
          return { close: () => server.close() }
        }
        if (index === 2)
          return { async close() {
            console.log(await text(connect(host, 80, '127.0.0.1')).catch(error => error.code))
            await new Promise(written => connect(host, 81, '127.0.0.1').on('error', () => {}).end(Buffer.alloc(3e6), written))
          } }
      }`,
    )
    const said = await run(`
      const node = await start({ processors: 3, services: { own: { a: { module: ${service} } } } })
      let bytes = 0
      createServer(node, socket => socket.on('error', () => {}).on('data', data => (bytes += data.length))).listen(81)
      await node.close()
      console.log(bytes)`)
    expect(said).toEqual(['still here', '3000000'])
  })

  it('a start is given up while a service of a further processor waits', async () => {
    const service = file(
      'waits.mjs',
      `import { BroadcastChannel } from 'node:worker_threads'
      export const processors = 'all'
      export const start = (_, { processor }) => processor.index === 0 ? {} : new Promise(() => new BroadcastChannel('waits').postMessage(0))`,
    )
    const said = await run(`
      const stop = new AbortController()
      const channel = new BroadcastChannel('waits')
      channel.onmessage = () => (channel.close(), stop.abort('given up'))
      await Node.start(configOf({ services: { own: { a: { module: ${service} } } } }), { signal: stop.signal }).catch(console.log)`)
    expect(said).toEqual(['given up'])
  })

  it('a start is given up while the program loads, and says what is wrong with node:cluster or plain keys', async () => {
    const waits = file('loads.mjs', `stop.abort('given up')\nawait new Promise(() => {})`)
    const forks = file('forks.mjs', `import { fork } from 'node:cluster'\nfork()`)
    const said = await run(`
      globalThis.stop = new AbortController()
      await Node.start({ version: 1, name: 'n1' }).catch(error => console.log(error.hint))
      await start({ processors: 1, services: { app: ${forks} } }).catch(error => console.log(error.message))
      await Node.start(configOf({ processors: 1, services: { app: ${waits} } }), { signal: stop.signal }).catch(console.log)`)
    expect(said).toEqual([
      expect.stringContaining('checkNodeConfig'),
      expect.stringContaining('putnext run NODE'),
      'given up',
    ])
  })

  it('an ephemeral port and one that is asked for by its number exclude each other', async () => {
    const service = file(
      'ephemeral.mjs',
      `import { once } from 'node:events'
      import { createSocket } from 'putnext/dgram'
      import { createServer } from 'putnext/net'
      export const processors = 'all'
      export async function start(_, { host, processor }) {
        if (processor.index === 0) return void createServer(host).listen(50001).unref()
        const sockets = [createSocket(host, 'udp4').bind(0), createServer(host).listen(0)]
        await Promise.all(sockets.map(each => once(each, 'listening')))
        createServer(host, socket => socket.end(sockets.map(each => each.address().port).join())).listen(80)
      }`,
    )
    const said = await run(`
      const node = await start({ tcp: { portFirst: 50001, portLast: 50003 }, services: { own: { a: { module: ${service} } } } })
      const [udp, tcp] = (await ask(node, 80)).split(',')
      console.log(await binds(node, Number(udp)), tcp)
      await node.close()`)
    expect(said).toEqual(['EADDRINUSE 50003'])
  })

  it('attached instances and the workers of node:cluster are spread, and share their ports', async () => {
    const path = JSON.stringify(join(sockets, 'port'))
    const workers = file(
      'workers.cjs',
      `const cluster = require('node:cluster')
      if (cluster.isWorker) require('node:net').createServer(socket => socket.end('worker ' + cluster.worker.id)).listen(90)
      else
        cluster.fork().on('listening', () => cluster.fork().on('listening', () => {
          console.log('up')
          process.stdin.once('data', () => cluster.workers[1].kill()).on('end', () => cluster.disconnect())
        }))`,
    )
    const said = await run(`
      import { spawn } from 'node:child_process'
      import { attach } from 'putnext/ipc'
      import { programEnvironment } from '${ROOT}/dist/node/program-environment.js'
      const node = await start({ control: false })
      await Promise.all([node.openPrograms(${path}), node.openPrograms(${path})])
      const clients = [await attach(${path}, { share: 'web' }), await attach(${path}, { share: 'web' }), await attach(${path})]
      const servers = clients.slice(0, 2).map((client, i) => createServer(client, socket => socket.end('web ' + i)).listen(0))
      await Promise.all(servers.map(server => once(server, 'listening')))
      const { port } = servers[0].address()
      console.log(await ask(clients[0], port), await ask(clients[1], port), await ask(clients[1], port))
      servers[0].close()
      await until(async () => (await ask(node, port)) === 'web 1')
      console.log(await listens(clients[2], port), await listens(node, port))

      const child = spawn(process.execPath, [${workers}], { env: await programEnvironment(node), stdio: ['pipe', 'pipe', 'inherit'] })
      await once(child.stdout, 'data')
      console.log(await ask(clients[0], 90), await ask(clients[1], 90), await listens(node, 90))
      // The primary keeps the port on the first processor, and must not take connections there.
      child.stdin.write('end the first')
      await until(async () => (await ask(node, 90)) === 'worker 2')
      console.log(await listens(node, 90))
      child.stdin.end()
      await once(child, 'exit')
      await until(async () => (await listens(node, 90)) === 'ok')
      for (const client of clients) await client.close()
      await node.close()`)
    expect(said).toEqual([
      'web 0 web 1 web 1',
      'EADDRINUSE EADDRINUSE',
      'worker 1 worker 2 EADDRINUSE',
      'EADDRINUSE',
    ])
  })
})
