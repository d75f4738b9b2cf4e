/** Published functions refuse a time that is no number, where they would wait for ever or ignore it. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { RpcbindClient, RpcRegistration, RpcServer } from '../../src/distributed/rpc/index.ts'
import { StoreClient } from '../../src/distributed/store/client/client.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { HostRandom, makeRoot } from '../../src/distributed/trust/index.ts'
import { checkNodeConfig, type Node } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { makeFarm } from '../../src/features/balancer/service/make-farm.ts'
import { BalancerService } from '../../src/features/balancer/service/service.ts'
import { jobSpec } from '../../src/features/cluster/service/mapreduce/job/job-spec.ts'
import { HostedService } from '../../src/features/cluster/service/moving/hosted-service.ts'
import { Files } from '../../src/features/nfs/client/files.ts'
import { connectEtcd } from '../../src/features/store/service/etcd-client/connect.ts'
import { ManualClock } from '../../src/stack/base/time.ts'
import { createUndiciConnector } from '../../src/stack/socket/net/undici.ts'

const address = '127.0.0.1'
let world: World
let node: Node
let packets: ConstructorParameters<typeof BalancerService>[1]

beforeAll(async () => {
  world = new World()
  node = await world.start(checkNodeConfig({ version: 1, name: 'n1', control: false }))
  packets = await world.still(node.network.balance!())
})
afterAll(() => world.end())

const balancerWith = (key: string) => async (ms: number) => {
  const farm = makeFarm({ address: '10.0.0.100', ports: [80], backends: [], [key]: ms })
  await new BalancerService(node, packets, { farms: [farm], store: null }, null).close()
}
const entry = { program: 1, version: 1, netid: 'tcp', address: '0.0.0.0.0.1' } as const
const issuing = { nowMs: 0, random: new HostRandom() }
/** An argument that the call does not reach. */
const unused = {} as never

/** The calls, by the name that their errors give the time. */
const CALLS: Record<string, (time: number) => unknown> = {
  until: ms => world.until(Promise.resolve(), ms),
  ManualClock: us => new ManualClock(us),
  'ping(): timeoutMs': timeoutMs => node.network.ping({ address, sequence: 1, bytes: 8, timeoutMs }),
  'createUndiciConnector(): timeout': timeout => createUndiciConnector(node, { timeout }),
  'close(): graceMs': graceMs => new RpcServer(node).close({ graceMs }),
  'handOver(): graceMs': graceMs => new RpcServer(node).handOver({ graceMs }),
  'set(): leaseSeconds': seconds => new RpcbindClient(node, { address }).set(entry, seconds),
  leaseSeconds: leaseSeconds =>
    RpcRegistration.start(node.runtime, unused, new RpcServer(node), [], { leaseSeconds }),
  'connectStore(): timeoutMs': timeoutMs => connectStore(node, { address, timeoutMs }),
  'connectEtcd(): timeoutMs': timeoutMs => connectEtcd(node, `http://${address}:2379`, { timeoutMs }),
  'watch(): progressMs': progressMs => new StoreClient(unused).watch('', 1n, { progressMs }).next(),
  patienceMs: patienceMs => Files.connect(node, `nfs://${address}/data`, { patienceMs }),
  'jobSpec(): timeoutMs': timeoutMs => jobSpec({ inputs: [], output: 'out', map: 'cat', timeoutMs }),
  'HostedService: ttlMs': ttlMs => new HostedService({ name: 'a', node: 'n1', ttlMs } as never),
  lifetimeMs: lifetimeMs => makeRoot('root', { ...issuing, lifetimeMs }),
  nowMs: nowMs => makeRoot('root', { ...issuing, nowMs }),
  'balancer: checkMs': balancerWith('checkMs'),
  'balancer: slowStartMs': balancerWith('slowStartMs'),
  'balancer: answerMs': balancerWith('answerMs'),
  'balancer: idleMs': balancerWith('idleMs'),
}

describe.each([
  ['"20ms"', '20ms'],
  ['"20"', '20'],
  ['NaN', Number.NaN],
])('the time %s is refused by', (shown, time) => {
  it.each(Object.entries(CALLS))('%s', async (name, call) => {
    const calling = Promise.try(call, time as number)
    await expect(world.until(calling, 60_000)).rejects.toMatchObject({
      code: 'ERR_BAD_ARGUMENT',
      message: `${name}: ${shown} is not a time`,
    })
  })
})

it('a farm has the default for a time that is undefined', () => {
  const farm = { address: '10.0.0.100', ports: [80] }
  const times = { checkMs: undefined, slowStartMs: undefined, answerMs: undefined } as object
  expect(makeFarm({ ...farm, ...times })).toEqual(makeFarm(farm))
})
