// @module-tag short
/** Farms of IPv6 alone whose requests are balanced. */
import { afterEach, beforeEach, expect, it } from 'vitest'
import { RpcClient, type RpcProcedure, RpcServer, rpcHandler } from '../../src/distributed/rpc/index.ts'
import { xdrInt } from '../../src/distributed/rpc/xdr/index.ts'
import type { Node } from '../../src/entry/node.ts'
import { FarmWorld, serverAddress } from './farm-world.ts'
import { ok, WEB, WebClient, WebServer } from './http-servers.ts'

const FARM = 'fd00::200'
const SERVERS = [1, 2, 3] as const

let farm: FarmWorld
beforeEach(async () => {
  farm = new FarmWorld()
  await farm.begin()
})
afterEach(() => farm.world.end())

/** @param more - of the node's file */
const add = (number: number, more = {}): Promise<Node> =>
  farm.add(`n${number}`, serverAddress(number), { link: { addresses: [`fd00::${number}/64`] }, ...more })

async function addFront(more: object): Promise<Node> {
  const backends = SERVERS.map(number => `fd00::${number}`)
  const front = await add(201, { services: { balancer: { address: FARM, checkMs: 100, backends, ...more } } })
  await farm.world.run(1_000)
  return front
}

it('http: one backend after the other, which hear who asks; when one dies, another one answers', async () => {
  const servers: WebServer[] = []
  const hanging: number[] = []
  for (const number of SERVERS)
    servers.push(
      new WebServer(await add(number), head => {
        if (!head.startsWith('GET /slow') || hanging.length > 0) return ok(`s${number}`)
        hanging.push(number)
        return null
      }),
    )
  const front = await addFront({ port: WEB, protocol: 'http', check: { http: '/health' } })
  const one = new WebClient(await add(202), WEB, FARM)
  const answers: string[] = []
  for (const path of ['/', '/', '/', '/slow']) {
    one.get(path)
    await farm.world.run(50)
    answers.push(one.take().slice(-2))
  }
  expect(answers.toSorted()).toEqual(['', 's1', 's2', 's3'])
  expect(servers[0]!.heads.find(head => head.startsWith('GET / '))).toContain(
    '\r\nx-forwarded-for: fd00::202\r\nforwarded: for="[fd00::202]"\r\n',
  )
  await farm.world.kill(`n${hanging[0]}`)
  await farm.world.run(1_000)
  expect(one.take()).toMatch(/^HTTP\/1.1 200 OK[\s\S]*s\d$/)
  expect(front.balancer!.status().farms[0]!.backends.map(({ state }) => state === 'ill')).toEqual(
    SERVERS.map(number => number === hanging[0]),
  )
  one.connection.close()
})

it('http: servers without IPv6 serve clients that have nothing else', async () => {
  new WebServer(await farm.add('n1', serverAddress(1)), () => ok('s1'))
  const link = { addresses: [`${serverAddress(201)}/24`, 'fd00::201/64'] }
  // However it is written, it is the address that clients ask.
  const balancer = { address: 'FD00:0::0200', port: WEB, protocol: 'http', backends: [serverAddress(1)] }
  await farm.add('n201', serverAddress(201), { link, services: { balancer } } as object)
  await farm.world.run(1_000)
  const one = new WebClient(await add(202), WEB, FARM)
  one.get('/')
  await farm.world.run(100)
  expect(one.take()).toMatch(/s1$/)
  one.connection.close()
})

it('rpc: one backend after the other; when one dies, another one answers', async () => {
  const port = 7_100
  const who: RpcProcedure<number, number> = {
    ...{ name: 'WHO', program: 0x2000_0778, version: 1, procedure: 1, isIdempotent: true },
    ...{ argument: xdrInt, result: xdrInt },
  }
  const servers = new Map<number, RpcServer>()
  const hanging: number[] = []
  for (const number of SERVERS) {
    const server = new RpcServer(await add(number))
    const answer = (isSlow: number): number | Promise<number> => {
      if (isSlow === 0 || hanging.length > 0) return number
      hanging.push(number)
      return new Promise(() => {})
    }
    server.add({ name: 'WHO', program: who.program, version: 1, handlers: [rpcHandler(who, answer)] })
    await server.listen({ port })
    servers.set(number, server)
  }
  const check = { rpc: who.program, version: 1 }
  await addFront({ port, protocol: 'rpc', idempotent: [who.procedure], check })
  const { world } = farm
  const client = await world.until(
    RpcClient.connect(await add(202), { address: FARM, port, transport: 'tcp' }),
  )
  const found: number[] = []
  for (let i = 0; i < 6; i++) found.push(await world.until(client.call(who, 0)))
  expect(found.slice(0, 3).toSorted()).toEqual(SERVERS)
  expect(found.slice(3)).toEqual(found.slice(0, 3))
  const slow = client.call(who, 1, { timeoutMs: 5_000 })
  await world.run(50)
  const [dead] = hanging
  servers.delete(dead!)
  await world.kill(`n${dead}`)
  expect(SERVERS.filter(number => number !== dead)).toContain(await world.until(slow))
  client.close()
  for (const server of servers.values()) await world.until(server.close({ graceMs: 0 }))
})
