// @module-tag short
/** "Why" leads from a reply of DHCP, DNS or TCP to its request. */
import { beforeAll, expect, it } from 'vitest'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import type { NodeConfigInput } from '../../src/node/config/config.ts'
import { NodeWatch } from '../../src/node/watch/node-watch.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { Timeline } from '../../src/tools/timeline/timeline.ts'
import { storiesIn } from '../support/lab/lab-stories.ts'

const SERVER = '10.0.0.1'
const SERVICES = {
  boot: { directory: '/boot', dhcp: { subnet: '10.0.0.0/24', pool: '10.0.0.100-10.0.0.101', dns: SERVER } },
  dns: true,
}

let lab: ReturnType<typeof storiesIn>

beforeAll(async () => {
  const world = new World({ seed: 1 })
  const nodes = Object.entries({ head: SERVER, pc: '10.0.0.100' }).map(
    ([name, address]) => ({ name, kind: 'stack', addresses: [address], services: [] }) as const,
  )
  const timeline = new Timeline({ name: 'replies', mode: 'sim', nodes, links: [] })
  const start = async (name: string, link: object, services = {}) => {
    const links = [{ name: 'lan', driver: 'wire', wire: 'lan', ethernet: true, ...link }]
    const config = { version: 1, name, arena: { size: '16MiB' }, control: false, links, services }
    const node = await world.start(checkNodeConfig(config as unknown as NodeConfigInput))
    const nowUs = (): number => world.nowMs * 1_000
    new NodeWatch(node, { nowUs, sink: entries => timeline.add(entries), isImmediate: true })
    return node
  }
  // The client's first request goes out before it is watched, so the server starts after that.
  const pc = await start('pc', { dhcp: true })
  await start('head', { addresses: [`${SERVER}/24`] }, SERVICES)
  await world.run(30_000)
  await world.until(pc.findName('nothing.lan', 4))
  TcpConnection.connect(pc.runtime, { address: SERVER, port: 7 })
  await world.run(100)
  await world.end()
  lab = storiesIn(timeline)
})

it('leads from an address to the request of DHCP', () => {
  expect(lab.why(/^pc from head.*DHCP/)).toMatchInlineSnapshot(`
    [
      "pc receives a packet from head, for 255.255.255.255: DHCP: reply for 10.0.0.100. Cause: head receives a packet from 0.0.0.0, for 255.255.255.255: DHCP: request.",
      "1 sent by: head to 255.255.255.255: DHCP: reply for 10.0.0.100",
      "2 answers: head from 0.0.0.0, for 255.255.255.255: DHCP: request",
      "3 sent by: pc to 255.255.255.255: DHCP: request",
    ]
  `)
})

it('leads from an answer of DNS to its query', () => {
  expect(lab.why(/^pc from head: DNS/, 3)).toMatchInlineSnapshot(`
    [
      "pc receives a packet from head: DNS: answer A nothing.lan, no such name. Cause: head receives a packet from pc: DNS: query A nothing.lan.",
      "1 sent by: head to pc: DNS: answer A nothing.lan, no such name",
      "2 answers: head from pc: DNS: query A nothing.lan",
      "3 sent by: pc to head: DNS: query A nothing.lan",
    ]
  `)
})

it('leads from a reset to the segment that it refuses', () => {
  expect(lab.why(/^pc from head: RST/)).toMatchInlineSnapshot(`
    [
      "pc receives a packet from head: RST. Cause: head receives a packet from pc: SYN.",
      "1 sent by: head to pc: RST",
      "2 answers: head from pc: SYN",
      "3 sent by: pc to head: SYN",
    ]
  `)
})
