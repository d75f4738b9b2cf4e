// @module-tag long
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { eventually } from '../../../test/support/eventually.ts'
import { FollowedFeed, PCAPNG_START } from '../../../test/support/followed-feed.ts'
import { PORT_FAULTS, PORT_STATES, portStates } from '../../../test/support/traffic-faults.ts'
import { until } from '../../../test/support/until.ts'
import { FEATURES } from '../../entry/features.ts'
import { parseLab } from '../../entry/lab.ts'
import { PlumbingSchedule } from '../../lab/base/plumbing-schedule.ts'
import { queryLab } from '../../lab/inproc/lab-client.ts'
import { LabDirectory } from '../../lab/state/lab-directory.ts'
import type { Topology } from '../../lab/topology/topology.ts'
import { ControlClient } from '../../node/control/client.ts'
import type { TimelineEntry } from '../../node/watch/entries.ts'
import { Timeline } from '../timeline/timeline.ts'
import { inprocFeed } from './inproc-feed.ts'
import { nodeFeed } from './node-feed.ts'
import { oneProcessFeed } from './one-process-feed.ts'
import { fastSimFeed, simFeed } from './sim-feed.ts'

const chain = (mode: string, events = '[]'): Topology =>
  parseLab('f', `version: 1\nname: x\nnodes: {a: , b: , c: }\nlinks: [a -- b, b -- c]\nevents: ${events}`, {
    mode,
  })

/** Runs a lab that other commands reach. */
async function up(mode: 'sim' | 'inproc') {
  const state = mkdtempSync(join(tmpdir(), 'pn-view-'))
  onTestFinished(() => rmSync(state, { recursive: true }))
  const topology = chain(mode)
  const output: string[] = []
  const say = (text: string): void => void output.push(text)
  const own = new FollowedFeed(
    mode === 'sim'
      ? simFeed(FEATURES, topology, { pace: 0, state, say })
      : inprocFeed(FEATURES, topology, state, say),
  )
  await until(() => output.some(text => text.includes('is up')))
  return { own, topology, directory: new LabDirectory('x', state) }
}

describe('a simulation as fast as possible', () => {
  it('has each fault before its effects, none that failed, and plumbing for each second', async () => {
    const events = '[at 0s: ping a b every=250ms, at 1100ms: kill b for=1s, at 1500ms: kill b]'
    const feed = new FollowedFeed(fastSimFeed(FEATURES, { ...chain('sim', events), expect: ['skipped'] }, 4))
    await feed.ended
    expect(feed.faults).toEqual(['ping a b every=250ms', 'kill b', 'start b'])
    expect(feed.all('fault').map(({ us }) => us)).toEqual([0, 1_100_000, 2_100_000])
    const [, killed, started] = feed.all('fault').map(fault => feed.entries.indexOf(fault))
    const ofB = feed.entries.flatMap((entry, at) => ('node' in entry && entry.node === 'b' ? at : []))
    expect(ofB.filter(at => at > killed! && at < started!)).toEqual([])
    expect(feed.all('packet').some(({ node, us }) => node === 'b' && us > 2_100_000)).toBe(true)
    const seconds = feed.all('plumbing').flatMap(({ node, us }) => (node === 'c' ? Math.floor(us / 1e6) : []))
    expect([...new Set(seconds)].slice(0, 4)).toEqual([0, 1, 2, 3])
  })

  it('taps no packets and no plumbing if they are not wanted', async () => {
    const simulation = fastSimFeed(FEATURES, chain('sim', '[at 0s: ping a b]'), 2)
    simulation.hasPackets = false
    const feed = new FollowedFeed(simulation)
    await feed.ended
    expect([...feed.all('packet'), ...feed.all('plumbing')]).toEqual([])
    expect(feed.all('counts').some(({ packets }) => packets > 0)).toBe(true)
  })

  it('shows the start of each node before the next one starts, so that the page of a large lab moves', async () => {
    const batches: string[][] = []
    await fastSimFeed(FEATURES, chain('sim'), 0).run(
      entries =>
        void batches.push([...new Set(entries.flatMap(one => (one.type === 'mark' ? one.node : [])))]),
      new AbortController().signal,
    )
    expect(batches.filter(nodes => nodes.length > 0).slice(0, 3)).toEqual([['a'], ['b'], ['c']])
  })
})

const FAILING_QUEUE = `export default { kind: 'queue', name: 'bad', init: () => ({}), dequeue: () => null,
  enqueue() { throw new Error('on purpose') } }`
const FAILING_MODULE = `const side = { put() { throw new Error('on purpose') } }
export default { name: 'bad', hiwat: 2, lowat: 1, open() {}, close() {}, read: side, write: side }`
const MODULE_FAILURE = /^b: eth0\/bad: 1 failure of the module bad on eth0 at .*bad.mjs:1: on purpose/

it.each([
  [
    'queue',
    FAILING_QUEUE,
    'impair: {rate: 1mbit, queue: bad}',
    /the queue bad failed in enqueue: on purpose/,
    /^a: eth0\/bad: 1 failure of the queue bad .*on purpose/,
  ],
  ['module', FAILING_MODULE, 'modules: [{bad: {}, onFault: stop}]', MODULE_FAILURE, MODULE_FAILURE],
])(
  'a %s that fails is a problem on the timeline, and the error of the recording',
  async (_, source, keys, reason, shown) => {
    const directory = mkdtempSync(join(tmpdir(), 'pn-view-'))
    onTestFinished(() => rmSync(directory, { recursive: true }))
    writeFileSync(join(directory, 'bad.mjs'), source)
    const text = `version: 1\nname: x\nmodules: [./bad.mjs]\nnodes: {a: , b: }
links: [{endpoints: [a, b], ${keys}}]\nevents: [at 0s: ping a b]`
    const entries: TimelineEntry[] = []
    const run = fastSimFeed(FEATURES, parseLab('f', text, { directory, mode: 'sim' }), 1).run(
      batch => void entries.push(...batch),
      new AbortController().signal,
    )
    await expect(run).rejects.toThrow(reason)
    expect(entries).toContainEqual(
      expect.objectContaining({ type: 'finding', isProblem: true, text: expect.stringMatching(shown) }),
    )
  },
)

const PLAIN_DROPPER = `import { freemsg, M_DATA, putnext } from '${resolve('src/stack/checks/index.ts')}'
const put = (q, mp) => (mp.type === M_DATA && ++q.state.seen % 3 === 0 ? (q.state.dropped++, freemsg(mp)) : putnext(q, mp))
export default { name: 'hop', hiwat: 2, lowat: 1, open: () => ({ seen: 0, dropped: 0 }), close() {},
  read: { put }, write: { put: putnext }, counters: state => state }`
const PACKET_DROPPER = `import { definePacketModule } from '${resolve('src/stack/packet/index.ts')}'
let seen = 0
export default definePacketModule({ name: 'hop', up: packet => void (++seen % 3 === 0 && packet.drop('unlucky')) })`

it.each([
  ['plain', PLAIN_DROPPER],
  ['packet', PACKET_DROPPER],
])('"Why" names the %s module that dropped a packet, and none beside its way', async (_, source) => {
  const directory = mkdtempSync(join(tmpdir(), 'pn-view-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  writeFileSync(join(directory, 'hop.mjs'), source)
  const text = `version: 1\nname: x\nmodules: [./hop.mjs]\nnodes: {a: , b: , c: }
links: [{endpoints: [a, b], modules: [hop]}, {endpoints: [c, b], impair: {loss: 40%}}]
events: [at 0s: ping a b every=250ms, at 0s: ping c b every=250ms]`
  const feed = fastSimFeed(FEATURES, parseLab('f', text, { directory, mode: 'sim' }), 5)
  const timeline = new Timeline(feed.outline)
  await feed.run(entries => timeline.add(entries), new AbortController().signal)
  const whyLost = (node: string): string => {
    const { events } = timeline.rows({ nodes: [node], connection: `icmp ${[node, 'b'].sort().join(' ')}` })
    return timeline.why(events.findLast(({ isLost }) => isLost)!.id)!.summary
  }
  expect(whyLost('a')).toMatch(/did not reach IP on b\. .*the module hop on eth0 of b dropped \d packet/)
  expect(whyLost('c')).toMatch(/did not reach b, after "impair c--b loss=40%"\.(?!.*module)/)
})

it.each([
  ['recording', (topology: Topology) => fastSimFeed(FEATURES, topology)],
  ['page', (topology: Topology) => simFeed(FEATURES, topology, { pace: 1_000 })],
])('the %s has the result of a test that ends long after its event', async (_, feedOf) => {
  const text = `version: 1\nname: x\nnodes: {a: , b: }
links: [{endpoints: [a, b], impair: {delay: 4s}}]\nevents: [at 0s: iperf a b rate=100kbit]`
  const feed = new FollowedFeed(feedOf(parseLab('f', text, { mode: 'sim' })))
  const result = await feed.one('finding', ({ text }) => text.includes('iperf'))
  expect(result).toMatchObject({ isProblem: false, text: expect.stringContaining('bit/s') })
  expect(result.us).toBeGreaterThan(7e6)
})

it('the end of "for=" stops only its own pings, and is no error if they were stopped before', async () => {
  const events = [
    '0s: ping a b for=500ms',
    '0s: ping a b for=2500ms',
    '0s: ping a c for=2s',
    '500ms: stop-ping a c',
  ]
  const feed = fastSimFeed(FEATURES, chain('sim', `[${events.map(one => `at ${one}`)}]`), 3.5)
  const timeline = new Timeline(feed.outline)
  await feed.run(entries => timeline.add(entries), new AbortController().signal)
  const findings = timeline.latestFindings()
  const sums = findings.flatMap(({ text }) => text.match(/.*: \d+ of/) ?? [])
  expect(sums).toEqual(['ping a -> b: 1 of', 'ping a -> b: 3 of', 'ping a -> c: 1 of'])
  expect(findings.filter(({ text }) => text.includes('does not'))).toEqual([])
})

describe.each(['sim', 'inproc'] as const)('a lab in one process, mode %s', mode => {
  it('obeys its own page and other commands, and errors reach the page', async () => {
    const { own, directory } = await up(mode)
    await own.controls.happen('cut b--a')
    await queryLab(directory, 'impair a--b delay=5ms')
    await expect(own.controls.happen('start a')).rejects.toThrow('a runs')
    await expect(own.controls.happen('cut a--c')).rejects.toThrow('no link joins a and c')
    await own.controls.happen('kill c')
    expect(own.faults).toEqual(['cut a--b', 'impair a--b delay=5ms', 'kill c'])
    await own.push('a', 'eth0', 'null')
    expect(await own.captureStart('a', 'eth0')).toBe(PCAPNG_START)
    expect(own.controls.abilities().actions).toContain('pause')
    if (mode === 'sim') expect(own.entries.filter(({ us }) => us > 0)).toEqual([])
    else await expect(own.controls.happen('ping a b')).rejects.toThrow('needs virtual time')
  })

  it('powers a node off, from its own page and from that of another command', async () => {
    const { own, directory, topology } = await up(mode)
    const late = new FollowedFeed(oneProcessFeed(FEATURES, directory, topology))
    await own.controls.happen('power-off a')
    await late.controls.happen('power-off c')
    await eventually(() => own.faults).toEqual(['power-off a', 'power-off c'])
    for (const { controls } of [own, late]) expect(controls.abilities().actions).toContain('power-off')
  })

  it('marks an impair that is pushed, until it is removed', async () => {
    const { own } = await up(mode)
    const at = { node: 'a', stream: 'eth0', module: 'impair' }
    await own.push('a', 'eth0', 'impair')
    await own.push('a', 'eth0', 'null')
    await own.controls.plumb({ op: 'remove', at })
    await own.one('mark', ({ text }) => text === 'no longer impairs eth0')
    expect(own.all('mark').flatMap(({ role }) => role ?? [])).toEqual(['eth0', 'impaired', 'eth0', null])
  })

  it('gives the warnings of the commands', async () => {
    const { own, directory, topology } = await up(mode)
    const at = { node: 'a', stream: 'eth0', module: 'head' }
    for (const { controls } of [own, new FollowedFeed(oneProcessFeed(FEATURES, directory, topology))]) {
      const push = (loss: unknown) =>
        controls.plumb({ op: 'insert', at, module: 'impair', options: { loss } })
      expect(await push(0.5)).toEqual(['loss: 0.5 is 50%; write 50%'])
      expect(await push('1%')).toEqual([])
      await expect(controls.happen('impair b--a keep=yes burst=15000')).rejects.toThrow(
        'burst does nothing without rate',
      )
      expect(await controls.happen('impair b--a keep=yes rate=1mbit burst=4')).toEqual([
        expect.stringContaining('burst counts bytes'),
      ])
      expect(await controls.happen('reset a--b')).toEqual([])
    }
  })

  it('shows the faults of a port, also to a late viewer, and repairs them', async () => {
    const { own, directory, topology } = await up(mode)
    for (const what of PORT_FAULTS) await queryLab(directory, what)
    const feed = oneProcessFeed(FEATURES, directory, topology)
    const late = new FollowedFeed(feed)
    for (const { entries } of [own, late])
      await eventually(() => portStates(entries, feed.outline)).toEqual(PORT_STATES)
    await late.controls.happen('reset a--b:80')
    await eventually(() => portStates(late.entries, feed.outline)).toBe(undefined)
  })

  it('lets no page load or write a file', async () => {
    const { own, directory, topology } = await up(mode)
    const file = join(directory.path, 'notes')
    const at = { node: 'a', stream: 'eth0', module: 'head' }
    for (const { controls } of [own, new FollowedFeed(oneProcessFeed(FEATURES, directory, topology))]) {
      await expect(controls.happen(`reload a file=${file}`)).rejects.toThrow('has no action "reload"')
      const pushed = controls.plumb({ op: 'insert', at, module: 'capture', options: { file } })
      await expect(pushed).rejects.toThrow('could name a file')
    }
    expect(existsSync(file)).toBe(false)
  })

  it('gives a late viewer the faults that last, takes its commands, and ends its feed', async () => {
    const { own, directory, topology } = await up(mode)
    for (const what of ['cut a--b', 'cut b--c', 'join a--b', 'kill c', 'kill a', 'start a'])
      await queryLab(directory, what)
    const late = new FollowedFeed(oneProcessFeed(FEATURES, directory, topology))
    await late.one('fault')
    await late.controls.happen('partition a b,c')
    await late.one('fault', ({ action }) => action === 'partition')
    expect(late.faults).toEqual(['cut b--c', 'kill c', 'partition a b,c'])
    await late.push('b', 'eth0', 'null')
    if (mode === 'sim') {
      late.controls.setPace(20)
      await late.one('packet', ({ us }) => us >= 1e6)
      await until(() => late.controls.abilities().pace === 20)
    } else expect(() => late.controls.setPace(2)).toThrow('needs virtual time')
    await own.stop()
    await late.ended
  })
})

it('a single node is followed through its restart', async () => {
  const { directory } = await up('inproc')
  const client = new ControlClient(directory.socket('a'))
  const feed = new FollowedFeed(await nodeFeed(client))
  await feed.one('counts')
  await queryLab(directory, 'restart a')
  const { us } = await feed.one('fault', ({ action }) => action === 'start')
  await client.reach(['10.77.2.2'], 10_000)
  await feed.one('packet', packet => packet.us > us)
  expect(feed.faults).toEqual(['stop a', 'start a'])
})

it('a large lab reports the plumbing of ten nodes a second, each in its turn', () => {
  const turns = new PlumbingSchedule(Array.from({ length: 100 }, (_, at) => `n${at}`))
  turns.due(0)
  const seconds = Array.from({ length: 10 }, (_, at) => turns.due((at + 1) * 1e6))
  expect(seconds.map(nodes => nodes.length)).toEqual(Array(10).fill(10))
  expect(new Set(seconds.flat()).size).toBe(100)
})
