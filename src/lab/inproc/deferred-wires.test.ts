// @module-tag long
import { afterEach, describe, expect, it, vi } from 'vitest'
import { startSimulation } from '../../../test/support/sim/simulation.ts'
import { HANG_MS } from '../../../test/support/until.ts'
import { FEATURES } from '../../entry/features.ts'
import { InprocLab, parseLab } from '../../entry/lab.ts'
import { checkNodeConfig, Node } from '../../entry/node.ts'
import { replaceRoutes } from '../../node/links/route-changes.ts'
import { findStream } from '../../node/plumbing/plumbing.ts'
import { dgramOn } from '../../stack/socket/dgram/dgram.ts'
import { inprocConfigOf, wiresOf } from '../file/inproc-wiring.ts'
import { type SimulationReport, simulateLab } from '../sim/lab.ts'
import { nodeOf, type Topology } from '../topology/topology.ts'
import { LabWatch } from './lab-watch.ts'

function segment(size: number, impair: string, events: string[], mode: 'sim' | 'inproc' = 'sim'): Topology {
  const text = `version: 1
name: x
defaults: {node: {services: [iperf]}}
nodes: {n1..${size}: , far: }
links: [{segment: lan, members: [n1..${size}], impair: ${impair}}, n20 -- far]
events:${events.map(event => `\n  - ${event}`).join('') || ' []'}`
  return parseLab('f', text, { mode })
}

/** @param opensAll - opens every wire before the first packet, as `status` does */
async function run(topology: Topology, opensAll: boolean): Promise<SimulationReport> {
  const simulation = await startSimulation(topology, { log: () => {} })
  if (opensAll) for (const node of simulation.world.nodes) expect(node.links.size).toBeGreaterThan(1)
  await simulation.runToEnd()
  return simulation.end()
}

afterEach(() => void vi.restoreAllMocks())

describe('lab/deferred wires', () => {
  it.each(['sim', 'inproc'] as const)('links and routes grow with the members (%s)', async mode => {
    const [links, routes] = [vi.spyOn(Node.prototype, 'addLink'), vi.spyOn(Node.prototype, 'addRoute')]
    const size = 40
    // All members talk to one, through a fault that reaches every wire.
    const pings = Array.from({ length: size - 2 }, (_, i) => `at 0s: ping n${i + 3} n2 every=1s for=1s`)
    const others = ['at 500ms: impair lan delay=2ms', `at 1s: flows n3..${size} n2 size=5kB`]
    const topology = segment(size, '{rate: 10mbit}', [...pings, ...others], mode)
    if (mode === 'sim') {
      const { traffic } = await simulateLab(FEATURES, topology)
      expect(traffic).toMatchObject(pings.map(() => ({ sent: 2, answered: 2 })))
    } else {
      await using lab = await InprocLab.start(topology)
      lab.impair('lan', { delay: '1ms' })
      const echo = { address: '10.77.2.2', sequence: 1, bytes: 8, timeoutMs: HANG_MS }
      for (let i = 3; i <= size; i++) expect((await lab.node(`n${i}`).network.ping(echo)).kind).toBe('reply')
    }
    // `self`, and both ends of the wires to the first member and to n2.
    expect(links.mock.calls.length).toBeLessThanOrEqual(5 * size)
    expect(routes.mock.calls.length).toBeLessThanOrEqual(5 * size)
  })

  it.each([
    [
      'a partition, dead senders, a pause and restarts',
      '{delay: 20ms, jitter: 1ms, loss: 2%, rate: 2mbit, burst: 10kb}',
      [
        'at 0s: ping n2 n9 every=10ms for=2s',
        'at 0s: ping n2 n5 every=10ms for=2s',
        'at 100ms: partition n1,n2,n6 n5,n7,n8',
        'at 200ms: ping n6 n7 every=50ms for=1s',
        'at 200ms: iperf n8 n7 for=200ms',
        'at 500ms: heal',
        'at 805ms: kill n2',
        'at 900ms: ping n10 n2 every=50ms for=1s',
        'at 1s: start n2',
        'at 1.2s: pause n11',
        'at 1.3s: ping n12 n11 every=50ms for=500ms',
        'at 1.5s: continue n11',
      ],
    ],
    [
      'changes of the link, and a trace',
      '{delay: 1ms}',
      [
        'at 0s: ping n2 far every=50ms for=2s',
        'at 100ms: impair lan rate=3mbit limit=20',
        'at 200ms: iperf n6 n7 for=300ms',
        'at 200ms: iperf n6 n8 for=300ms',
        'at 600ms: cut lan',
        'at 700ms: ping n8 n9 every=50ms for=1s',
        'at 800ms: join lan',
        'at 1s: impair lan from=n10 trace=docs/examples/labs/mobile.trace',
        'at 1.21s: ping n10 n11 every=50ms for=500ms',
        'at 1.8s: clear lan',
        'at 1.9s: ping n21 n22 every=50ms for=200ms',
      ],
    ],
  ])('a run is the same if all wires are open from the start: %s', async (_, impair, events) => {
    const topology = segment(33, impair, events)
    const report = await run(topology, false)
    expect(report.packets).toBeGreaterThan(200)
    expect(report).toEqual(await run(topology, true))
  })

  it('a wire that opens during a partition is cut, and a dead sender has its packets delivered', async () => {
    const events = ['at 0s: partition n3,n4 n5', 'at 1s: ping n3 n5 every=1s for=1s']
    const simulation = await startSimulation(segment(33, '{delay: 20ms}', events), {
      log: () => {},
    })
    const { world } = simulation
    await simulation.runTo(3_000)
    const heard: string[] = []
    for (const name of ['n4', 'n5'])
      dgramOn(world.node(name))
        .createSocket('udp4', data => heard.push(`${name} ${data}`))
        .bind(7_000)
    const sender = dgramOn(world.node('n3')).createSocket('udp4')
    sender.on('error', () => {})
    for (const to of ['10.77.4.2', '10.77.5.2']) sender.send('last', 7_000, to)
    await simulation.runTo(3_010)
    await simulation.lab.happen('kill n3')
    await simulation.runTo(3_100)
    expect(heard).toEqual(['n4 last'])
    expect((await simulation.end()).traffic).toMatchObject([{ sent: 2, answered: 0 }])
  })

  it('a wire that was never used has its name, for multicast, plumbing and the configuration', async () => {
    const topology = segment(33, '{delay: 1ms}', [])
    const simulation = await startSimulation(topology, { log: () => {} })
    const { world } = simulation
    const heard: string[] = []
    const listener = dgramOn(world.node('n9')).createSocket('udp6', data => heard.push(String(data)))
    listener.bind(7_000, () => listener.addMembership('ff05::7', '::%eth0.4'))
    await simulation.runTo(10)
    const sender = dgramOn(world.node('n5')).createSocket('udp6')
    sender.bind(0, () => {
      sender.setMulticastInterface('::%eth0.7')
      sender.send('all', 7_000, 'ff05::7')
    })
    await simulation.runTo(100)
    expect(heard).toEqual(['all'])
    expect(findStream(world.node('n12').runtime, 'eth0.30').modules).toEqual(['impair'])
    const node = world.node('n20')
    const whole = checkNodeConfig(
      inprocConfigOf(FEATURES, topology, nodeOf(topology, 'n20'), wiresOf(topology), null),
    )
    expect([node.config.links, node.config.routes]).toEqual([whole.links, whole.routes])
    expect(node.status().links.map(({ name }) => name)).toEqual(whole.links.map(({ name }) => name))
    await simulation.end()
  })

  it('replacing the routes removes those that were never used', async () => {
    const topology = segment(33, '{delay: 1ms}', ['at 1s: ping n5 n6 every=1s for=1s'])
    const simulation = await startSimulation(topology, { log: () => {} })
    replaceRoutes(simulation.world.node('n5'), [])
    await simulation.runToEnd()
    expect((await simulation.end()).traffic).toMatchObject([{ answered: 0 }])
  })

  it("a watch, a filter and modules above IP open no wire, but a user's queue opens all", async () => {
    const text = `version: 1
name: x
modules: [docs/examples/modules/compress.ts, docs/examples/modules/red.ts]
autopush: {tcp: [compress]}
nodes: {n1..32: , wall: {filter: "table inet f { chain i { type filter hook input priority 0; reject; }; }"}}
links: [{segment: lan, members: [n1..32, wall]}]
events: [at 0s: ping n7 wall every=1s for=1s]`
    const topology = parseLab('f', text, { mode: 'sim' })
    const watch = new LabWatch(topology)
    const counted = new Set<string>()
    watch.follow(entries => {
      for (const one of entries)
        if (one.type === 'counts' && one.packets > 0) counted.add(`${one.node} ${one.link}`)
    })
    const simulation = await startSimulation(topology, { log: () => {}, watch })
    const open = () => ['n7', 'wall'].map(name => simulation.world.node(name).openLinks.size)
    await simulation.runTo(2_000)
    expect([...counted].sort()).toEqual(['n7 eth0.31', 'wall eth0.6'])
    expect(open()).toEqual([3, 3])
    simulation.lab.impair('lan', { rate: '1mbit', queue: 'red' })
    expect(open()).toEqual([33, 33])
    await simulation.end()
  })

  it("a member with a user's module has it on all its wires from the start", async () => {
    const text = `{version: 1, name: x, nodes: {n1..32: , own: {modules: [{impair: {delay: 5ms}}]}},
      links: [{segment: lan, members: [n1..32, own]}]}`
    await using lab = await InprocLab.start(parseLab('f', text, { mode: 'inproc' }))
    expect(['own', 'n7'].map(name => lab.node(name).openLinks.size)).toEqual([33, 3])
  })
})
