import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import {
  RpcClient,
  type RpcConnectOptions,
  type RpcError,
  type RpcHandler,
  type RpcProcedure,
  RpcServer,
  rpcHandler,
} from '../../src/distributed/rpc/index.ts'
import { xdrInt } from '../../src/distributed/rpc/xdr/index.ts'
import type { Node } from '../../src/entry/node.ts'
import { FarmWorld, serverAddress, VIRTUAL } from './farm-world.ts'

const PROGRAM = 0x2000_0778
const PORT = 7_100

const procedure = (name: string, number: number, isIdempotent = false): RpcProcedure<number, number> => ({
  ...{ name, program: PROGRAM, version: 1, procedure: number, isIdempotent },
  ...{ argument: xdrInt, result: xdrInt },
})
/** Each answers with the number of the server; `WAIT` as often as its argument says not at all. */
const WHO = procedure('WHO', 1)
const WAIT = procedure('WAIT', 2)
const LOOK = procedure('LOOK', 3)

let farm: FarmWorld
let client: Node
let runs: number[]
let servers: Map<number, RpcServer>

beforeEach(async () => {
  farm = new FarmWorld()
  runs = []
  servers = new Map()
  await farm.begin()
  for (const number of [1, 2, 3]) {
    const node = await farm.add(`s${number}`, serverAddress(number))
    const server = new RpcServer(node)
    servers.set(number, server)
    const hang = (): Promise<number> => {
      runs.push(number)
      return runs.length === 1 ? new Promise(() => {}) : Promise.resolve(number)
    }
    const handlers: readonly RpcHandler[] = [
      rpcHandler(WHO, () => number),
      rpcHandler(WAIT, hang),
      rpcHandler(LOOK, hang),
    ]
    server.add({ name: 'WHO', program: PROGRAM, version: 1, handlers })
    await server.listen({ port: PORT })
  }
  const backends = [1, 2, 3].map(serverAddress)
  const balancer = { address: VIRTUAL, port: PORT, protocol: 'rpc', idempotent: [3], checkMs: 100, backends }
  await farm.add('front', '10.0.0.201', { services: { balancer } } as object)
  client = await farm.add('client', '10.0.0.202')
  await farm.world.run(1_000)
})
afterEach(async () => {
  // It keeps answers of sessions.
  for (const server of servers.values()) await farm.world.until(server.close({ graceMs: 0 }))
  await farm.world.end()
})

const kill = async (number: number): Promise<void> => {
  servers.delete(number)
  await farm.world.kill(`s${number}`)
}

const connect = (more: Partial<RpcConnectOptions> = {}): Promise<RpcClient> =>
  farm.world.until(
    RpcClient.connect(client, {
      ...{ address: VIRTUAL, port: PORT, transport: 'tcp', program: PROGRAM, version: 1 },
      ...more,
    } as RpcConnectOptions),
  )

const ask = async (rpc: RpcClient, count: number): Promise<number[]> => {
  const found: number[] = []
  for (let i = 0; i < count; i++) found.push(await farm.world.until(rpc.call(WHO, 0)))
  return found
}

describe('calls of RPC', () => {
  it('of one connection go to one server after the other', async () => {
    const rpc = await connect()
    const found = await ask(rpc, 6)
    expect(new Set(found.slice(0, 3))).toEqual(new Set([1, 2, 3]))
    expect(found.slice(3)).toEqual(found.slice(0, 3))
    rpc.close()
  })

  it('that may run twice are answered by another server when theirs dies', async () => {
    const rpc = await connect()
    const call = rpc.call(LOOK, 0, { timeoutMs: 5_000 })
    await farm.world.run(50)
    await kill(runs[0]!)
    expect(await farm.world.until(call)).toBe(runs[1])
    expect(runs[1]).not.toBe(runs[0])
    rpc.close()
  })

  it('that may not are unknown then, and the client goes on with the others', async () => {
    const rpc = await connect()
    const call = rpc.call(WAIT, 0, { timeoutMs: 5_000 }).catch((error: RpcError) => error.outcome)
    await farm.world.run(50)
    await kill(runs[0]!)
    expect(await farm.world.until(call)).toBe('unknown')
    expect(runs).toHaveLength(1)
    expect(await ask(rpc, 4)).not.toContain(runs[0])
    const { counters } = farm.world.node('front').balancer!
    expect(counters).toMatchObject({ 'requests-answered': 4, 'requests-failed': 1 })
    rpc.close()
  })

  it('in a session stay with the server that has it; when it dies, they are unknown, and the next session is elsewhere', async () => {
    const rpc = await connect({ atMostOnce: 'required' })
    const [own] = await ask(rpc, 1)
    expect(await ask(rpc, 5)).toEqual(Array(5).fill(own))
    const call = rpc.call(WAIT, 0, { timeoutMs: 5_000 }).catch((error: RpcError) => error.outcome)
    await farm.world.run(50)
    await kill(own!)
    expect(await farm.world.until(call)).toBe('unknown')
    expect(runs).toEqual([own])
    const [next] = await ask(rpc, 1)
    expect(next).not.toBe(own)
    rpc.close()
  })
})
