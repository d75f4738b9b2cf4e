// @module-tag long
/** Calls in simulated labs. */

import { expect, it } from 'vitest'
import { nullProcedure } from '../../../distributed/rpc/client/call.ts'
import { RpcClient } from '../../../distributed/rpc/client/client.ts'
import { RPCBIND_PORT, RPCBIND_PROGRAM } from '../../../distributed/rpc/rpcbind/well-known.ts'
import { FEATURES } from '../../../entry/features.ts'
import { parseLab, readLab } from '../../../entry/lab.ts'
import { startLab } from '../../../entry/sim.ts'
import { simulateLab } from '../../../lab/sim/lab.ts'

const example = (name: string): string => `docs/examples/labs/${name}.yaml`

it('storm.yaml: five nodes with 200 calls a second through cuts, a death and a partition; the same trace twice', async () => {
  const report = await simulateLab(FEATURES, readLab(example('storm')))
  const [ping, call] = report.traffic
  // n1 reaches n3 over n2 alone: routes stay as they are. The link is cut for 3 s, n2 dead for 2 s, and n1 apart for 3 s.
  expect([ping!.sent, call!.sent]).toEqual([231, 4_601])
  expect(ping!.answered).toBeGreaterThan(130)
  expect(ping!.answered).toBeLessThanOrEqual(151)
  expect(call!.answered).toBeGreaterThan(2_600)
  // Calls of the last second of each trouble wait, and are answered after it.
  expect(call!.answered).toBeLessThanOrEqual(3_601)
  expect(await simulateLab(FEATURES, readLab(example('storm')))).toEqual(report)
})

it('without events all neighbours ping and call each other; another seed is another run', async () => {
  const text =
    'version: 1\nname: x\nnodes: {a: , b: {services: {echo: true, iperf: true, files: {directory: d}}}}\nlinks: [a -- b]\nexpect: [ignored]\n'
  const run = (seed: number) =>
    simulateLab(FEATURES, parseLab('f', text, { mode: 'sim', seed }), { seconds: 3 })
  const report = await run(1)
  expect(report.traffic.map(({ kind, from, sent, answered }) => [kind, from, sent, answered])).toEqual([
    ['ping', 'a', 4, 4],
    ['call', 'a', 4, 4],
    ['ping', 'b', 4, 4],
    ['call', 'b', 4, 4],
  ])
  expect((await run(2)).trace).not.toBe(report.trace)
})

it('a call ends with the node that it was made on', async () => {
  const nodes = { n1: {}, n2: { addresses: ['10.0.0.2/24'] } }
  const { world } = await startLab({
    nodes,
    links: [{ endpoints: ['n1', 'n2'], impair: { delay: '20ms' } }],
  })
  const client = await RpcClient.connect(world.node('n1'), {
    address: '10.0.0.2',
    port: RPCBIND_PORT,
    transport: 'tcp',
    lazy: true,
  })
  const called = expect(client.call(nullProcedure(RPCBIND_PROGRAM, 4), undefined)).rejects.toMatchObject({
    code: 'ERR_HANGUP',
  })
  await world.run(30)
  await world.kill('n1')
  await called
  await world.end()
})
