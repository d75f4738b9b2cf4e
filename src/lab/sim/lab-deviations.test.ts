// @module-tag long
import { expect, it, onTestFinished, vi } from 'vitest'
import { type Simulation, startSimulation } from '../../../test/support/sim/simulation.ts'
import { parseLab } from '../../entry/lab.ts'
import { textReply, WebServer } from '../../node/services/http1/server.ts'
import { TcpConnection } from '../../stack/socket/tcp/connection.ts'
import { UnintendedDrops } from '../../stack/streams/health/drops.ts'

/** Ends a simulation, which must fail if and only if it has deviations. */
async function endedDeviations(simulation: Simulation): Promise<string[]> {
  const outcome = await simulation.end().then(
    () => 'passed',
    error => error.code,
  )
  const { deviations } = simulation.verdict()
  expect(outcome).toBe(deviations.length === 0 ? 'passed' : 'ERR_DEVIATION')
  return deviations.map(({ kind, place }) => `${kind} ${place}`)
}

/** @returns the deviations of a lab `a -- r -- b` after some seconds */
async function deviationsOf(events: readonly string[], seconds: number): Promise<string[]> {
  const text = `{version: 1, name: lab, nodes: {a: {}, r: {}, b: {}}, links: [a -- r, r -- b],
    events: [${events.map(event => `{${event}}`).join(', ')}]}`
  const simulation = await startSimulation(parseLab('lab', text, { mode: 'sim' }), {
    log() {},
    isSilent: true,
  })
  await simulation.runTo(1_000 * seconds)
  return await endedDeviations(simulation)
}

it('reports an event that is left out, and a sender at its limit', async () => {
  const events = ['at 0s: start r', 'at 0s: iperf a r for=1s']
  expect(await deviationsOf(events, 2)).toEqual(['skipped at 0ms: start r', 'cap iperf a r'])
})

it('does not report the packets that a router drops in front of a paused node', async () => {
  const events = ['at 0s: iperf a b udp=yes rate=90mbit for=1s', 'at 100ms: pause b for=800ms']
  expect(await deviationsOf(events, 2)).toEqual([])
})

it("prints a module's warning that is no deviation", async () => {
  const output: string[] = []
  const lab = parseLab('lab', '{version: 1, name: lab, nodes: {a: {}, b: {}}, links: [a -- b]}', {
    mode: 'sim',
  })
  const simulation = await startSimulation(lab, { log: text => output.push(text) })
  simulation.lab.node('a').runtime.event('warn', 'module.leak', 'mine holds 9 messages')
  await simulation.end()
  expect(output).toContainEqual(expect.stringContaining('a: mine holds 9 messages'))
})

it("reports the connections that a service's HTTP server has no room for", async () => {
  const text = "{version: 1, name: lab, nodes: {a: {}, b: {addresses: ['10.0.2.2/24']}}, links: [a -- b]}"
  const simulation = await startSimulation(parseLab('lab', text, { mode: 'sim' }), {
    log() {},
  })
  const [a, b] = [simulation.lab.node('a').runtime, simulation.lab.node('b').runtime]
  const server = new WebServer(b, { port: 80, service: null }, null, () => textReply(200, 'ok'))
  const clients = Array.from({ length: 66 }, () =>
    TcpConnection.connect(a, { address: '10.0.2.2', port: 80 }),
  )
  await simulation.runTo(100)
  expect(simulation.verdict().deviations).toMatchObject([{ kind: 'cap', node: 'b', place: 'http', count: 2 }])
  for (const client of clients) client.abort()
  server.close()
  expect(await endedDeviations(simulation)).toEqual(['cap http'])
})

it('reports each counter of a limit that the parts of a lab make, also after they have closed', async () => {
  const made = vi.spyOn(UnintendedDrops.prototype, 'counters')
  onTestFinished(() => made.mockRestore())
  const text = `{version: 1, name: lab, ethernet: true, expect: [memory, overrun, cap, skipped],
    links: [{endpoints: [a, b], impair: {rate: 1mbit}}],
    nodes: {a: {filter: 'table inet t {}'}, b: {}}}`
  const simulation = await startSimulation(parseLab('lab', text, { mode: 'sim' }), {
    log() {},
    isSilent: true,
  })
  await simulation.runTo(100)
  const total = (): number => simulation.verdict().deviations.reduce((sum, { count }) => sum + count, 0)
  const reported = new Set<string>()
  for (const [at, [{ names, limits }]] of made.mock.calls.entries())
    for (const name of names) {
      const before = total()
      made.mock.results[at]!.value[name]++
      const isLimit = limits.some(one => one.name === name)
      expect([name, total() - before]).toEqual([name, isLimit ? 1 : 0])
      if (isLimit) reported.add(name)
    }
  const ofEachPart = ['waiting-overflow', 'fragment-too-many', 'connections-full', 'arena-pressure']
  expect([...reported]).toEqual(
    expect.arrayContaining([...ofEachPart, 'connection-table-full', 'dropped-no-buffers']),
  )
  const whileOpen = total()
  await simulation.end()
  expect(total()).toBe(whileOpen)
})

async function deviationsOfLab(keys: string): Promise<string[]> {
  const lab = parseLab('lab', `{version: 1, name: lab, ${keys}}`, { mode: 'sim' })
  const simulation = await startSimulation(lab, { log() {}, isSilent: true })
  await simulation.runToEnd()
  return await endedDeviations(simulation)
}

it.each([
  ['0s', 'rate: 1gbit, limit: 32', true],
  ['19ms', 'rate: 1gbit, limit: 32', true],
  ['1s', 'rate: 1gbit, limit: 32', false],
  ['0s', 'rate: 1gbit', false],
])("reports an incast that meets the lab's start (at %s, %s)", async (at, port, isReported) => {
  const found = await deviationsOfLab(`ethernet: true, nodes: {s1..8: {}, sw: {kind: switch}, sink: {}},
    links: [{endpoints: [s1..8, sw], impair: {rate: 1gbit}}, {endpoints: [sw, sink], impair: {${port}}}],
    events: [{at ${at}: flows s1..8 sink size=32KB}]`)
  expect(found).toEqual(isReported ? ['cap flows s1..8 sink'] : [])
})

it('a loss in a window of more than 8,192 segments reaches no limit, if the buffers allow that window', async () => {
  const found = await deviationsOfLab(`links: [{endpoints: [a, b], impair: {rate: 1gbit, delay: 100ms}}],
    nodes: {a: {tcp: {sendBytesMax: 48MiB}}, b: {tcp: {receiveBytesMax: 48MiB}}},
    events: [{at 0s: flows a b size=150MB}, {at 2900ms: impair a--b loss=1%}, {at 2910ms: impair a--b loss=0%}]`)
  expect(found).toEqual([])
})
