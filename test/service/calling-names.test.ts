/** The clients that take a name reach its server at the last of its addresses, in virtual time. */
import { tmpdir } from 'node:os'
import { afterEach, expect, it } from 'vitest'
import { RpcClient, RpcServer } from '../../src/distributed/rpc/index.ts'
import { rpcbindV2Procedures } from '../../src/distributed/rpc/rpcbind/rpcbind-types.ts'
import type { Node } from '../../src/entry/node.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { Files } from '../../src/features/nfs/client/index.ts'
import { webCall } from '../../src/node/services/http1/client.ts'
import { textReply, WebServer } from '../../src/node/services/http1/server.ts'
import { trustOf } from '../../src/stack/transport/trust.ts'
import { TestAuthority } from '../support/trust.ts'

/** Without a route, silent, refusing (unless the server listens on all addresses), and the server's. */
const hosts = { far: ['10.8.0.1', '10.9.0.2', '10.9.0.1', '127.0.0.1'], silent: ['10.9.0.2', '10.9.0.3'] }
const PLACE = { address: '127.0.0.1', port: 700 }

let world: World
afterEach(async () => void (await world.end()))

function start(more: object = {}): Promise<Node> {
  world = new World()
  const links = [{ name: 'w0', driver: 'wire', wire: 'nowhere', addresses: ['10.9.0.1/24'] }]
  return world.start(
    checkNodeConfig({
      version: 1,
      from: 'anyone',
      name: 'n1',
      control: false,
      hosts,
      links,
      ...more,
    }),
  )
}

const trustOfFar = () =>
  new TestAuthority(() => new World().machine('n1').wallMs()).config('n1', { names: ['far'] })

/** TCP has one stream of its own. */
const openConnections = ({ runtime }: Node): number =>
  [...runtime.streams].filter(({ driver }) => driver.name === 'tcp').length - 1

it.each([
  ['tcp', false],
  ['udp', false],
  ['tcp', true],
] as const)('an RPC client over %s (TLS: %s)', async (transport, hasTls) => {
  const node = await start(hasTls ? { trust: trustOfFar() } : {})
  const server = new RpcServer(node)
  await world.until(server.listen(PLACE))
  const client = await world.until(RpcClient.connect(node, { address: 'far', port: 700, transport }), 1_000)
  const answer = await world.until(client.call(rpcbindV2Procedures.null, undefined).catch(error => error))
  expect([client.peer, answer.outcome]).toEqual(['127.0.0.1:700', 'answered'])
  client.close()
  await world.until(server.close())
  await world.run(100)
  expect(openConnections(node)).toBe(0)
})

it('an RPC client over UDP opens while its server is away', async () => {
  const options = { address: 'far', port: 700, transport: 'udp' } as const
  const node = await start()
  const client = await world.until(RpcClient.connect(node, options))
  expect(client.peer).toBe('10.9.0.2:700')
  client.close()
})

it('an RPC client that is closed ends its attempts', async () => {
  const node = await start()
  const client = await RpcClient.connect(node, { address: 'silent', port: 700, transport: 'tcp', lazy: true })
  client.ready().catch(() => {})
  await world.run(500)
  expect(openConnections(node)).toBe(2)
  client.close()
  await world.run(1)
  expect(openConnections(node)).toBe(0)
})

it('an HTTP call, which gives each address 10 s', async () => {
  const node = await start()
  const server = new WebServer(node.runtime, PLACE, null, () => textReply(200, 'found'))
  expect((await world.until(webCall(node, new URL('http://far:700/')), 1_000)).status).toBe(200)
  await expect(world.until(webCall(node, new URL('http://silent/')), 11_000)).rejects.toThrow('within 10 s')
  server.close()
})

it('an HTTPS call', async () => {
  const node = await start({ trust: trustOfFar() })
  const trust = trustOf(node.runtime)!
  const server = new WebServer(node.runtime, { ...PLACE, service: null }, trust, () =>
    textReply(200, 'found'),
  )
  expect((await world.until(webCall(node, new URL('https://far:700/'), { trust }), 1_000)).status).toBe(200)
  server.close()
})

it('Files.connect', async () => {
  const node = await start({
    services: { nfs: { exports: { data: { directory: tmpdir(), readOnly: true } } } },
  })
  const files = await world.until(Files.connect(node, 'nfs://far:2049/data'), 1_000)
  expect(files.server).toBe('10.9.0.1 port 2049')
  files.close()
  // Its orderly end would wait for the host's disk.
  await world.kill('n1')
})
