/** Both sides of iperf's protocol count the same span of time. */
import { expect, it } from 'vitest'
import { startSimulation } from '../../../test/support/sim/simulation.ts'
import { parseLab } from '../../entry/lab.ts'
import { runClient } from '../../node/services/iperf/client.ts'
import type { EndLine, IperfLine } from '../../node/services/iperf/lines.ts'
import { readParameters } from '../../node/services/iperf/parameters.ts'
import { TcpNetwork } from '../../node/services/iperf/tcp-network.ts'

const LAB = `version: 1
name: x
nodes: { a: , b: { services: [iperf] } }
links: [{ endpoints: [a, b], impair: { delay: 25ms } }]`

it.each(['udp', 'tcp'])('a reversed test over %s keeps its rate at both ends', async protocol => {
  const simulation = await startSimulation(parseLab('f', LAB, { mode: 'sim' }), {
    log: () => {},
  })
  const read = readParameters({ [protocol]: true, reverse: true, time: 1, len: 1_000, bandwidth: 1e6 })
  if (read.kind === 'refused') throw new Error(read.reason)
  const network = new TcpNetwork(simulation.lab.node('a').runtime)
  const lines: IperfLine[] = []
  const server = { address: '10.77.2.2', port: 5_201, timeoutMs: 10_000 }
  const test = runClient(
    { network, ...server, parameters: read.parameters, intervalSeconds: 1, report: line => lines.push(line) },
    new AbortController().signal,
  )
  await simulation.world.until(test).finally(() => network.close())
  await simulation.end()
  const [stream] = (lines.at(-1) as EndLine).streams
  expect((stream!.received * 8) / stream!.receivedSeconds / 1e6).toBeCloseTo(1, 1.6)
  expect((stream!.sent * 8) / stream!.sentSeconds / 1e6).toBeCloseTo(1, 1.6)
})
