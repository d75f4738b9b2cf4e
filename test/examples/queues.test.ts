/** Queues as modules: the examples RED and DCTCP, the rules of `module check`, and labs that name a queue. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { packTrace } from 'putnext/driver'
import { defineQueue, dropTail, fqCodel, PacketFifo, type QueueDiscipline } from 'putnext/queue'
import { queueCompliance, runFlows } from 'putnext/testing'
import { afterAll, describe, expect, it } from 'vitest'
import dctcp from '../../docs/examples/modules/dctcp.ts'
import red from '../../docs/examples/modules/red.ts'
import { FEATURES } from '../../src/entry/features.ts'
import { readLab } from '../../src/entry/lab.ts'
import { checkOwnOptions } from '../../src/lab/inspect/own-options.ts'
import { simulateLab } from '../../src/lab/sim/lab.ts'
import { seededRandom } from '../support/seed.ts'

/** Time of a full packet at 12 Mbit/s, in ms. */
const PACKET_MS = 1

it('DCTCP keeps the queue near K at the full rate, where halving for each mark loses rate', () => {
  const run = (control: typeof dctcp) =>
    runFlows({
      controls: [control],
      queues: [red],
      link: 'rate=12mbit delay=20ms queue=red:k=10',
      seconds: 5,
    })[0]!
  const { bitsPerSecond, rttMs, rtt95Ms, retransmitted } = run(dctcp)
  expect(bitsPerSecond).toBeGreaterThan(0.98 * 12e6 * (1_448 / 1_500))
  expect((rttMs - 40) / PACKET_MS).toBeGreaterThan(6)
  expect((rtt95Ms - 40) / PACKET_MS).toBeLessThan(16)
  expect(retransmitted).toBe(0)
  expect(run({ ...dctcp, ssthresh: (_, bytes) => bytes / 2 }).bitsPerSecond).toBeLessThan(
    0.95 * bitsPerSecond,
  )
})

it('a control learns the cause of each reduction, and exactly the bytes that were marked', () => {
  const causes = new Set<string>()
  let [marked, echoed] = [0, 0]
  const probe: typeof dctcp = {
    ...dctcp,
    ack(flow, sample) {
      echoed += sample.newlyMarked / flow.mss
      dctcp.ack!(flow, sample)
    },
    ssthresh(flow, bytes, cause) {
      causes.add(cause)
      return dctcp.ssthresh!(flow, bytes, cause)
    },
  }
  const seventh = defineQueue({
    ...dropTail,
    name: 'seventh',
    enqueue(queue, packet) {
      if (marked < 20 && queue.random() < 1 / 7 && queue.mark(packet)) marked++
      queue.state.push(packet)
    },
  })
  const run = (link: string): string[] => {
    causes.clear()
    runFlows({ controls: [probe], queues: [seventh], link: `delay=5ms ${link}`, seconds: 2 })
    return [...causes].sort()
  }
  expect([run('rate=2mbit queue=seventh'), marked, echoed]).toEqual([['ecn'], 20, 20])
  expect(run('rate=2mbit limit=10')).toEqual(['loss'])
  expect(run(`trace=outage traceData=${packTrace([...Array(30).keys(), 1_500])}`)).toContain('timeout')
})

it.each([
  [dropTail, 'limit=10'],
  [dropTail, 'limit=20kb'],
  [fqCodel, 'limit=10'],
] as [QueueDiscipline, string][])(
  "a built-in queue as a user's gives the same run (%#)",
  (builtin, limit) => {
    const queues = [defineQueue({ ...builtin, name: 'mine' })]
    const [own, usual] = ['mine', builtin.name].map(name =>
      runFlows({
        controls: ['cubic'],
        queues,
        link: `rate=2mbit delay=5ms ${limit} queue=${name}`,
        seconds: 2,
      }),
    )
    // Due times are rounded to microseconds at different moments.
    const { rttMs, rtt95Ms } = usual![0]!
    expect(own).toEqual([
      { ...usual![0], rttMs: expect.closeTo(rttMs, 2), rtt95Ms: expect.closeTo(rtt95Ms, 2) },
    ])
  },
)

describe('the rules', () => {
  const withHooks = (hooks: Partial<QueueDiscipline<PacketFifo>>) => ({
    ...dropTail,
    name: 'wrong',
    ...hooks,
  })
  const runAll = (queue: Parameters<typeof queueCompliance>[0], options = {}): void => {
    for (const { run } of queueCompliance(queue, options)) run()
  }

  it('are kept by step marking and by FQ-CoDel', () => {
    expect(() => runAll(red, { k: 20 })).not.toThrow()
    expect(() => runAll({ ...fqCodel, name: 'fair' })).not.toThrow()
  })

  it.each<[string, Partial<QueueDiscipline<PacketFifo>>]>([
    [
      'neither sent nor dropped',
      { enqueue: (queue, packet) => void (queue.packets < 9 && queue.state.push(packet)) },
    ],
    ['neither sent nor dropped', { dequeue: ({ state }) => (state.packets > 1 ? state.shift() : null) }],
    ['already sent or dropped', { dequeue: ({ state }) => state.first }],
    ['undefined in place of a packet', { dequeue: () => undefined as never }],
    ['shed: it dropped nothing', { shed: () => {} }],
    ['only a getter', { enqueue: queue => void Object.assign(queue, { packets: 1 }) }],
    [
      'already sent or dropped',
      {
        enqueue(queue, packet) {
          queue.drop(packet)
          packet.tag = packet.trafficClass
        },
      },
    ],
    ['a Promise', { enqueue: () => Promise.resolve() }],
    ['none of 100 packets arrived', { enqueue: (queue, packet) => queue.drop(packet) }],
    [
      'was changed',
      {
        enqueue({ state }, packet) {
          ;(packet.mp.bytes as Uint8Array)[packet.mp.rptr + 8] = 1
          state.push(packet)
        },
      },
    ],
  ])('find: %s', (problem, hooks) => expect(() => runAll(withHooks(hooks))).toThrow(problem))

  it('find state that links share, and chance without the seed', () => {
    const twins = (hooks: Partial<QueueDiscipline<PacketFifo>>) =>
      queueCompliance(withHooks(hooks)).at(-1)!.run
    const shared = new PacketFifo()
    expect(twins({ init: () => shared })).toThrow("another link's packet")
    const enqueue: typeof dropTail.enqueue = (queue, packet) =>
      seededRandom() < 0.5 ? queue.drop(packet) : queue.state.push(packet)
    expect(twins({ enqueue })).toThrow('two equal links differ')
  })
})

describe('a lab', () => {
  const directory = mkdtempSync(join(tmpdir(), 'putnext-queues-'))
  afterAll(() => rmSync(directory, { recursive: true }))
  writeFileSync(
    join(directory, 'sieve.mjs'),
    `export default { kind: 'queue', name: 'sieve', options: { drops: false, throws: false, size: 1 },
      init({ size }) { if (size < 1) throw new Error('too small'); return [] },
      enqueue(queue, packet) {
        if (queue.options.throws) throw new Error('on purpose')
        if (queue.options.drops) queue.drop(packet); else queue.state.push(packet)
      },
      dequeue: queue => queue.state.shift() ?? null }`,
  )

  async function labWith(queue: string, later: string, modules = 'modules: [./sieve.mjs]') {
    const file = join(directory, 'lab.yaml')
    const lines = [
      'version: 1\nname: t\nnodes: { a: {}, b: {} }',
      `links: [{ endpoints: [a, b], impair: { rate: 1mbit, queue: ${queue} } }]`,
      `events:\n  - at 450ms: impair a--b keep=yes queue=${later}`,
      '  - at 0s: ping a b every=100ms for=950ms',
    ]
    writeFileSync(file, [...lines, modules, 'expect: [ignored]'].join('\n'))
    const topology = readLab(file, { mode: 'sim' })
    await checkOwnOptions(FEATURES, file, topology)
    return topology
  }

  it('takes a queue with its options from a link and from an event', async () => {
    const { traffic } = await simulateLab(FEATURES, await labWith('sieve', 'sieve:drops=true'))
    expect(traffic[0]!.answered).toBe(5)
  })

  it('fails if its queue does', async () => {
    const run = simulateLab(FEATURES, await labWith('sieve:throws=true', 'fq_codel'))
    await expect(run).rejects.toThrow(/the queue sieve failed in enqueue: on purpose \(at .*sieve.mjs:4\)/)
  })

  it.each([
    ['seive', 'droptail', undefined, /:4:\d+: .*"seive" is not droptail or fq_codel or sieve/],
    ['droptail', 'sieve', '', /:6:\d+: .*"sieve" is not droptail or fq_codel; .*"modules"/],
    ['sieve', 'sieve:drop=true', undefined, /:6:\d+: .*no option "drop"; known: drops/],
    ['sieve:size=5ms', 'sieve', undefined, /needs a number for size/],
    ['sieve:size=0', 'sieve', undefined, /does not start: too small/],
  ])('refuses %s and then %s before it starts', (queue, later, modules, message) =>
    expect(labWith(queue, later, modules)).rejects.toThrow(message),
  )
})
