/** A connection that a balancer cuts is reset: it neither looks complete, nor hangs. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { Node } from '../../src/entry/node.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'
import { FarmWorld, serverAddress, VIRTUAL } from './farm-world.ts'
import { ok, textOf, WEB, WebClient, WebServer } from './http-servers.ts'

const KEEPER = '10.0.0.210'
const RESET = 'ERR_CONN_RESET'
const ANSWERS: Readonly<Record<string, string>> = {
  '/rest': 'HTTP/1.0 200 OK\r\n\r\nhalf',
  '/chunks': 'HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n4\r\nhalf\r\n',
  '/upgrade': 'HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: chat\r\n\r\nhalf',
  '/whole': ok('x'.repeat(300_000)),
}
const REQUESTS = [
  'GET /rest HTTP/1.1\r\nhost: a\r\n\r\n',
  'GET /chunks HTTP/1.0\r\n\r\n',
  'GET /upgrade HTTP/1.1\r\nhost: a\r\nconnection: upgrade\r\nupgrade: chat\r\n\r\n',
  'POST /slow HTTP/1.1\r\nhost: a\r\n\r\n',
]

let farm: FarmWorld
let client: Node
let server: Node

beforeEach(async () => {
  farm = new FarmWorld()
  await farm.begin()
  await farm.add('keeper', KEEPER, { services: { store: { directory: 'store' } } })
  client = await farm.add('client', '10.0.0.202')
})
afterEach(async () => {
  await farm.world.end()
})

async function begin(more: Record<string, unknown>, count = 1): Promise<Node> {
  const link = more['mode'] === 'direct' ? { silent: [`${VIRTUAL}/32`] } : {}
  const names = { store: KEEPER, ttlMs: 2_000 }
  server = await farm.add('s1', serverAddress(1), { link, services: { names } })
  new WebServer(server, head => ANSWERS[head.split(' ')[1]!] ?? null)
  const backends = 'service' in more ? {} : { backends: [serverAddress(1)] }
  const balancer = { address: VIRTUAL, port: WEB, ...backends, ...more }
  for (let i = 1; i <= count; i++) {
    await farm.add(`front${i}`, `10.0.0.${230 + i}`, { forwarding: true, services: { names, balancer } })
    await farm.world.run(1_000)
  }
  return farm.world.node('front1')
}

async function ask(requests = REQUESTS): Promise<WebClient[]> {
  const clients = requests.map(text => {
    const one = new WebClient(client)
    one.say(text)
    return one
  })
  await farm.world.run(500)
  expect(clients.map(({ end }) => end)).toEqual(clients.map(() => null))
  return clients
}

async function expectResets(clients: readonly WebClient[]): Promise<void> {
  await farm.world.run(5_000)
  expect(clients.map(({ end }) => end)).toEqual(clients.map(() => RESET))
  for (const one of clients) one.connection.close()
}

const HTTP = { protocol: 'http' }

describe('clients in the middle of an answer are reset', () => {
  it.each([HTTP, { mode: 'nat' }, { mode: 'direct' }])('when a lone balancer stops: %j', async more => {
    await begin(more)
    const clients = await ask()
    expect(clients[0]!.text).toMatch(/half$/)
    await farm.world.stop('front1')
    await expectResets(clients)
  })

  it.each(['front1', 'keeper'])(
    'when the active one of a pair loses its address, because %s stops',
    async name => {
      await begin({ ...HTTP, store: KEEPER }, 2)
      const clients = await ask([...REQUESTS, 'GET /whole HTTP/1.1\r\nhost: a\r\n\r\n'])
      await farm.world.stop(name)
      await expectResets(clients)
    },
  )

  it.each([1, 2])('when one of %i balancers of RPC stops', async count => {
    await begin({ protocol: 'rpc', ...(count > 1 && { store: KEEPER }) }, count)
    const call = Buffer.alloc(44)
    for (const [i, word] of [0x8000_0028, 1, 0, 2, 9, 1, 1].entries()) call.writeUInt32BE(word, 4 * i)
    const clients = await ask([call.toString('latin1')])
    await farm.world.stop('front1')
    await expectResets(clients)
  })

  it('when their backend is removed', async () => {
    const front = await begin(HTTP)
    const clients = await ask(REQUESTS.slice(0, 3))
    front.balancer!.farm(null, null).remove(serverAddress(1), null)
    await expectResets(clients)
  })

  it('when they have been idle for idleMs', async () => {
    await begin({ ...HTTP, idleMs: 2_000 })
    await expectResets(await ask(REQUESTS.slice(0, 3)))
  })

  it('when the rest of their request is malformed, or missing', async () => {
    await begin({ ...HTTP, backends: [`${serverAddress(1)}:81`] })
    const early = TcpListener.open(server.runtime, { port: 81 })
    early.onConnection = () => {
      for (let one = early.accept(); one !== null; one = early.accept()) {
        one.onClosed = one.close
        one.onReadable = function (this: TcpConnection) {
          if (textOf(this).startsWith('POST')) this.write(Buffer.from(ANSWERS['/rest']!))
        }
      }
    }
    await farm.world.run(2_000)
    const head = 'POST / HTTP/1.1\r\nhost: a\r\ntransfer-encoding: chunked\r\n\r\n'
    const clients = await ask([head, head])
    clients[0]!.say('xyz\r\n')
    clients[1]!.connection.shutdown()
    await expectResets(clients)
    for (const { text } of clients) expect(text).toMatch(/half$/)
  })
})

it('a lone balancer that stops delivers an answer that is complete', async () => {
  await begin(HTTP)
  const connection = TcpConnection.connect(client.runtime, { address: VIRTUAL, port: WEB })
  connection.write(Buffer.from('GET /whole HTTP/1.1\r\nhost: a\r\n\r\n'))
  await farm.world.run(500)
  let text = ''
  connection.onReadable = () => {
    text += textOf(connection)
  }
  await farm.world.stop('front1')
  await farm.world.run(100)
  expect([text.length, connection.ended]).toEqual([ANSWERS['/whole']!.length, true])
  connection.close()
})

it.each([HTTP, { mode: 'nat' }])(
  'with check: none, an instance that deregisters is drained, and one that dies is reset: %j',
  async more => {
    const front = await begin({ ...more, service: 'web', check: 'none' })
    const states = () => front.balancer!.status().farms[0]!.backends.map(({ state }) => state)
    const register = () =>
      farm.world.until(
        server.names!.register('web', { name: 's1', addresses: [serverAddress(1)], port: WEB }),
      )
    for (const isKilled of [false, true]) {
      const registration = await register()
      await farm.world.run(500)
      const [one] = await ask(REQUESTS.slice(0, 1))
      await farm.world.until(registration.close())
      await farm.world.run(5_000)
      expect([one!.end, states()]).toEqual([null, ['leaving']])
      if (isKilled) {
        await farm.world.kill('s1')
        await expectResets([one!])
      } else one!.connection.abort()
      await farm.world.run(2_000)
      expect(states()).toEqual([])
    }
  },
)
