// @module-tag short
/** A store that is kept in etcd, while etcd elects a leader. A follower loses what it forwards to a dead leader. */
import { expect, it } from 'vitest'
import { unaryHandler } from '../../src/distributed/grpc/exchange.ts'
import { GrpcServer } from '../../src/distributed/grpc/server.ts'
import { GrpcError } from '../../src/distributed/grpc/status.ts'
import { RpcClient } from '../../src/distributed/rpc/index.ts'
import { STORE_PORT } from '../../src/distributed/store/protocol/port.ts'
import { StoreV1Client } from '../../src/distributed/store/protocol/store-types.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { kvMethods } from '../../src/features/store/service/etcd/messages/kv.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'

/** What becomes of each attempt; a number is the time until its answer, in ms. */
it.each<[string, ('fails' | 'lost' | number)[]]>([
  ['the leader dies during the call', ['fails', 'lost', 0]],
  ['several members fail first', ['fails', 'fails', 'fails', 'lost', 0]],
  ['the election needs several rounds', ['lost', 4_000]],
])('a call succeeds if %s', async (_, fates) => {
  const world = new World()
  const node = await world.start(
    checkNodeConfig({
      version: 1,
      name: 'n1',
      control: false,
      services: { store: 'etcd://127.0.0.1:2379' },
    }),
  )
  const compact = unaryHandler(kvMethods.compact, async () => {
    const fate = fates.shift()!
    if (fate === 'fails') throw new GrpcError('UNAVAILABLE', 'etcdserver: leader changed')
    await (fate === 'lost' ? new Promise(() => {}) : world.delay(fate))
    return {}
  })
  const etcd = new GrpcServer([compact], { maxBytes: 1_024 })
  const listener = TcpListener.open(node.runtime, { port: 2379 })
  listener.onConnection = () => {
    for (let tcp = listener.accept(); tcp !== null; tcp = listener.accept()) etcd.serve(tcp)
  }
  const client = await world.until(
    RpcClient.connect(node, { address: '127.0.0.1', port: STORE_PORT, transport: 'tcp' }),
  )
  expect(await world.until(new StoreV1Client(client).compact(1n))).toBe('')
  expect(fates).toEqual([])
})
