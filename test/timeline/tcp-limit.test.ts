// @module-tag heavy
/** Samples of connections between two stacks, and the limit that they show, in virtual time. */
import { describe, expect, it, onTestFinished } from 'vitest'
import { Stacks } from '../../src/lab/sim/stacks.ts'
import { EventLog } from '../../src/node/base/event-log.ts'
import { withTrace } from '../../src/node/config/trace-file.ts'
import { REPORTED_MAX } from '../../src/node/watch/connection-reports.ts'
import type { ConnectionEntry, Outline, RateQueueEntry } from '../../src/node/watch/entries.ts'
import { NodeWatch } from '../../src/node/watch/node-watch.ts'
import { diagnoseLimit, type LimitCause } from '../../src/node/watch/tcp-limit.ts'
import { milliseconds } from '../../src/stack/base/time.ts'
import { impairModule } from '../../src/stack/driver/index.ts'
import { FOLLOWED_MAX } from '../../src/stack/inet/tcp/sampler.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'
import type { ConnectionSettings } from '../../src/stack/transport/settings.ts'
import { readEntry } from '../../src/tools/timeline/recording.ts'

interface Transfer {
  readonly link?: object
  readonly back?: object
  readonly delay?: string
  readonly sender?: Partial<ConnectionSettings>
  readonly window?: number
  /** Bytes in each 10 ms. */
  readonly writes?: number
  readonly reads?: number
  readonly isUnwatched?: boolean
}

const BLOCK = Buffer.alloc(256 * 1024)
const outlineOf = (...links: string[]): Outline => ({
  name: 'lab',
  mode: 'sim',
  nodes: [],
  links: links.map((name, at) => ({
    name,
    kind: 'pair',
    impair: null,
    ends: name.split('--').map(node => ({ node, interfaces: [`wire${at}`] })),
  })),
})

function begin({ link, back, delay = '20ms', sender = {}, window, writes, reads, isUnwatched }: Transfer) {
  const stacks = new Stacks({
    arena: { poison: false },
    impair: [
      { delay, rate: '8mbit', limit: 60, ...link },
      { delay, ...back },
    ],
    tcp: [{}, window === undefined ? {} : { receiveBytes: window, receiveBytesMax: window }],
  })
  onTestFinished(() => stacks.close())
  const entries: (ConnectionEntry | RateQueueEntry)[] = []
  const watches = (isUnwatched ? [] : stacks.sides).map(
    ({ runtime, link }, at) =>
      new NodeWatch(
        { name: 'ab'[at]!, runtime, events: new EventLog(), links: new Map([['wire0', { stream: link! }]]) },
        {
          nowUs: () => stacks.nowMs * 1_000,
          sink: more =>
            entries.push(...more.filter(one => one.type === 'connection' || one.type === 'queue')),
        },
      ),
  )
  const listener = TcpListener.open(stacks.server.runtime, { port: 80 })
  const connect = (address = stacks.server.address): [TcpConnection, TcpConnection] => {
    const client = TcpConnection.connect(stacks.client.runtime, { address, port: 80 })
    let server: TcpConnection | null = null
    stacks.until(() => {
      server = listener.accept()
      return server !== null
    })
    return [client, server!]
  }
  const [client, server] = connect()
  client.set(sender)
  const run = (seconds: number, writer = client, reader = server): void => {
    if (writes === undefined)
      writer.onWritable = () => void (writer.state === 'ESTABLISHED' && writer.write(BLOCK))
    for (let tick = 0; tick < seconds * 100; tick++) {
      if (writer.state === 'ESTABLISHED') writer.write(BLOCK.subarray(0, writes))
      reader.fill(BLOCK, 0, reads ?? BLOCK.length)
      stacks.advance(milliseconds(10))
      if (tick % 10 === 0) for (const watch of watches) watch.report()
    }
  }
  const evidence = (fromSecond = 0) => {
    const span = entries.filter(({ us }) => us >= fromSecond * 1e6)
    const of = (node: string) =>
      span.filter(one => one.type === 'connection').filter(one => one.node === node)
    return {
      own: of('a'),
      peer: of('b'),
      queues: span.filter(one => one.type === 'queue'),
      outline: outlineOf('a--b'),
    }
  }
  return { stacks, client, entries, watches, connect, run, evidence }
}

const TRACE = withTrace(
  { rate: undefined, trace: '../../docs/examples/labs/mobile.trace' },
  import.meta.dirname,
)

const GRID: readonly [string, LimitCause, Transfer][] = [
  ['a deep queue', 'rate', { link: { limit: 1_000 } }],
  ['a queue that overflows', 'rate', {}],
  ['a shallow queue', 'rate', { link: { limit: 8 } }],
  ['FQ-CoDel', 'rate', { link: { queue: 'fq_codel', limit: 1_000 } }],
  ['a trace', 'rate', { link: TRACE }],
  ['a slow link with a little loss', 'rate', { link: { rate: '500kbit', loss: '0.3%' } }],
  ['loss on a link with a rate', 'loss', { link: { loss: '3%' } }],
  ['loss without a rate', 'loss', { link: { rate: undefined, limit: 1_000, loss: '2%' } }],
  ['a small window', 'window', { window: 16_384 }],
  ['a slow reader', 'window', { reads: 1_000 }],
  ['a slow writer', 'program', { writes: 1_000 }],
  ['a slow writer with loss', 'program', { writes: 300, link: { loss: '1%' } }],
  ['a small send buffer', 'send-buffer', { sender: { sendBytes: 16_384 } }],
]

describe.each([
  ['cubic', '15ms'],
  ['cubic', '60ms'],
  ['newreno', '15ms'],
  ['newreno', '60ms'],
] as const)('the limit of %s with a delay of %s', (congestion, delay) => {
  it.each(GRID)('%s: %s', (_, cause, transfer) => {
    const { run, evidence } = begin({ ...transfer, delay, sender: { ...transfer.sender, congestion } })
    run(10)
    for (const span of [0, 5, 8].map(evidence)) {
      const limit = diagnoseLimit(span)
      expect(limit.cause, `${span.own[0]!.us}: ${limit.text}`).toBe(cause)
      expect(diagnoseLimit({ ...span, own: span.peer, peer: span.own })).toEqual(limit)
      if (cause === 'rate') expect(limit.text).toContain('a--b')
      // One end alone.
      expect(diagnoseLimit({ ...span, peer: [] }).cause).toBe(cause)
      expect([cause, 'unknown']).toContain(diagnoseLimit({ own: span.peer }).cause)
    }
  })
})

describe('the limit on several machines', () => {
  const tunnels = [{ type: 'tunnel', us: 3e6, machine: 'm1', lost: 9 }] as const
  const onMachines = (machines: string[], ...links: string[]): Outline => ({
    ...outlineOf(...links),
    nodes: machines.map((machine, at) => ({
      name: 'abr'[at]!,
      kind: 'stack',
      addresses: [],
      services: [],
      machine,
    })),
  })
  const outline = onMachines(['m1', 'm2'], 'a--b')
  const after = (transfer: Transfer) => {
    const { run, evidence } = begin(transfer)
    run(5)
    return evidence(2)
  }

  it('is a loss of the lab only if no tunnel on a possible way loses frames', () => {
    const span = after({ link: { loss: '3%' } })
    expect(diagnoseLimit({ ...span, outline }).cause).toBe('loss')
    expect(diagnoseLimit({ ...span, outline, tunnels })).toMatchObject({
      cause: 'unknown',
      text: expect.stringContaining('A tunnel between the machines loses frames'),
    })
    const causeWith = (...links: string[]) =>
      diagnoseLimit({ ...span, tunnels, outline: onMachines(['m1', 'm1', 'm2'], ...links) }).cause
    expect([causeWith('a--b', 'b--r'), causeWith('a--r', 'b--r')]).toEqual(['loss', 'unknown'])
  })

  it.each<Transfer>([{}, { window: 131_072 }])('is unknown behind a queue that no link has: %j', transfer => {
    const span = after({ ...transfer, link: { limit: 1_000 } })
    expect(diagnoseLimit({ ...span, outline, tunnels }).cause).toBe('rate')
    expect(diagnoseLimit({ ...span, outline, queues: [] })).toMatchObject({
      cause: 'unknown',
      text: expect.stringContaining('A tunnel between the machines may limit it'),
    })
  })

  it.each<[LimitCause, Transfer]>([
    ['window', { window: 16_384 }],
    ['program', { writes: 1_000 }],
  ])('is still %s', (cause, transfer) => {
    expect(diagnoseLimit({ ...after(transfer), outline, tunnels }).cause).toBe(cause)
  })
})

describe('the limit behind a queue of tc, which has no samples', () => {
  /** The causes of several spans. The link's rate and queue are hidden, and its other settings are known. */
  const causesOf = (transfer: Transfer, known: Record<string, string>, changed?: Record<string, string>) => {
    const { stacks, run, evidence } = begin({
      delay: '10ms',
      ...transfer,
      link: { rate: '3mbit', limit: 24, ...known, ...transfer.link },
    })
    run(1)
    if (changed) stacks.client.link!.push(impairModule, changed)
    run(7)
    const links = outlineOf('a--b').links.map(link => ({ ...link, impair: known }))
    const outline: Outline = { ...outlineOf(), mode: 'netns', links }
    const faults = changed
      ? [{ type: 'fault', us: 1e6, action: 'impair', targets: ['a--b'], options: changed } as const]
      : []
    return new Set(
      [2, 4, 6].map(from => diagnoseLimit({ ...evidence(from), queues: [], faults, outline }).cause),
    )
  }

  it.each<[string, Transfer, Record<string, string>]>([
    ['NewReno', { sender: { congestion: 'newreno' } }, {}],
    ['CUBIC', {}, {}],
    ['BBR', { sender: { congestion: 'bbr' } }, {}],
    ['a short queue', { link: { limit: 5 } }, {}],
    ['a queue that holds the whole window', { link: { limit: 1_000 }, window: 65_536 }, {}],
    ['a little loss and jitter', {}, { loss: '0.1%', jitter: '1ms' }],
  ])('is the rate with %s', (_, transfer, known) => {
    expect(causesOf(transfer, known)).toEqual(new Set(['rate']))
  })

  it.each<[string, Transfer, Record<string, string>, Record<string, string>?]>([
    ['the queue stays short', {}, { loss: '6%' }],
    ['jitter lengthens the round trip', { link: { rate: '100mbit' } }, { loss: '1%', jitter: '10ms' }],
    ['a fault has raised the delay', { link: { rate: '100mbit' } }, {}, { loss: '1%', delay: '50ms' }],
    ['the kernel drops the packets', { link: { rate: '100mbit', loss: '3%' } }, {}],
  ])('is still random loss if %s', (_, transfer, known, changed) => {
    expect(causesOf(transfer, known, changed)).toEqual(new Set(['loss']))
  })
})

describe('the limit', () => {
  it('is not the rate of a link that is hardly used, if its queue holds two packets', () => {
    const { run, evidence } = begin({ link: { rate: '100mbit', limit: 2 } })
    run(5)
    expect(diagnoseLimit(evidence(2))).toMatchObject({
      cause: 'unknown',
      links: [],
      text: expect.stringContaining('a longer queue'),
    })
  })

  it('may be the CPU, but not in a simulation', () => {
    const { run, evidence } = begin({ window: 16_384 })
    run(2)
    const own = evidence(1).own.map(one => ({ ...one, peerWindow: 1e6, cwnd: 1e6, isBufferFull: false }))
    const textOf = (mode: Outline['mode']) =>
      diagnoseLimit({ own, outline: { ...outlineOf('a--b'), mode } }).text
    expect(textOf('inproc')).toMatch(/^No link, loss or window .* the CPU/)
    expect(textOf('sim')).toMatch(/^No link, loss or window [^:]*$/)
  })

  it.each<[LimitCause, Transfer, number]>([
    ['idle', { writes: 0 }, 0],
    ['slow-start', { delay: '400ms', link: { rate: '100mbit', limit: 1_000 } }, 0],
    ['window', { reads: 0 }, 1.5],
  ])('is %s', (cause, transfer, from) => {
    const { run, evidence } = begin(transfer)
    run(3)
    expect(diagnoseLimit(evidence(from))).toMatchObject({ cause })
  })

  it.each([30, 1_000])('is the way back, if ACKs fill it and its queue of %i', limit => {
    const { run, evidence } = begin({ back: { rate: '20kbit', limit } })
    run(8)
    expect(diagnoseLimit(evidence(5))).toMatchObject({
      cause: 'rate',
      text: expect.stringMatching(/way back .* a--b from b is full/),
      bottleneck: { node: 'b' },
    })
  })

  it('is none once the connection has closed, even with bytes left', () => {
    const { run, evidence } = begin({})
    run(1)
    expect(diagnoseLimit({ own: [{ ...evidence().own.at(-1)!, state: 'CLOSED' }] }).text).toBe(
      'It has ended.',
    )
  })

  it('is unknown, and has no rate, after a single sample', () => {
    const { run, evidence } = begin({})
    run(1)
    const { own, peer } = evidence()
    expect(diagnoseLimit({ own: peer.slice(-1), peer: own.slice(-1) })).toMatchObject({
      cause: 'unknown',
      rate: null,
    })
  })

  it('is the path after a cut', () => {
    const { stacks, run, evidence } = begin({})
    run(1)
    stacks.client.link!.push(impairModule, { loss: '100%' })
    run(3)
    for (const from of [0, 2]) expect(diagnoseLimit(evidence(from))).toMatchObject({ cause: 'path' })
  })

  it('is a rate whose queue is not watched, if the round trip has grown', () => {
    const { run, evidence } = begin({})
    run(5)
    const { text, rate } = diagnoseLimit({ own: evidence(2).own })
    expect(text).toMatch(/^A link's rate probably limits it/)
    expect(rate! / 8e6).toBeCloseTo(1_448 / 1_500, 1)
  })

  it.each([
    ['has passed it', true, 'rate'],
    ['has taken a parallel link', false, 'loss'],
  ])('is a full queue only if the flow %s', (_, hasPassed, cause) => {
    const [full, lossy] = [{}, { link: { loss: '3%' } }].map(begin)
    for (const one of [full, lossy]) one!.run(3)
    const queues = full!.evidence().queues.map(one => ({
      ...one,
      flows: one.flows!.map((value, at) => (at % 3 === 0 && !hasPassed ? value + 1 : value)),
    }))
    expect(diagnoseLimit({ ...lossy!.evidence(), queues, outline: outlineOf('a--b', 'a--b') }).cause).toBe(
      cause,
    )
  })

  it.each([
    ['fq_codel', 38_000],
    ['own', 400_000],
  ])('is not a standing queue (%s) that the flow overtakes', (queue, queued) => {
    const { run, evidence } = begin({ window: 24_576 })
    run(2)
    const span = evidence(1)
    const links = span.outline.links.map(link => ({ ...link, impair: { queue } }))
    const queues = span.queues.map(one => ({ ...one, queued, bytes: one.us }))
    expect(diagnoseLimit({ ...span, queues, outline: { ...span.outline, links } }).cause).toBe('window')
  })

  it('is no full queue that leads elsewhere, or back', () => {
    const [full, lossy] = [{}, { link: { loss: '3%' } }].map(begin)
    for (const one of [full, lossy]) one!.run(3)
    const causeWith = (node: string, link: string): LimitCause => {
      const queues = full!.evidence().queues.map(one => ({ ...one, node, link }))
      return diagnoseLimit({ ...lossy!.evidence(), queues, outline: outlineOf('a--r', 'r--b', 'r--c') }).cause
    }
    expect(causeWith('r', 'wire1')).toBe('rate')
    for (const queue of ['r wire0', 'b wire1', 'r wire2', 'c wire2'])
      expect(causeWith(queue[0]!, queue.slice(2)), queue).toBe('loss')
  })
})

describe('samples', () => {
  it("have TCP's own counts and SACKs, end with CLOSED, and pass through a recording", () => {
    const { stacks, client, run, evidence, entries } = begin({ link: { loss: '3%' } })
    run(2.01)
    const { own } = evidence()
    expect(own.at(-1)!.retransmits).toBe(stacks.client.stack.counters().tcp!['retransmitted-segments'])
    const { sacks, acked, sent } = own.find(one => one.sacked > 0)!
    expect(sacks!.flat().every(edge => edge > acked && edge <= sent)).toBe(true)
    client.abort()
    run(0.01)
    expect(evidence().own.at(-1)!.state).toBe('CLOSED')
    expect(entries.map(entry => readEntry(JSON.stringify(entry)))).toEqual(entries)
  })

  it('change nothing', () => {
    const [watched, plain] = [false, true].map(isUnwatched => {
      const { stacks, client, run } = begin({ link: { loss: '1%' }, reads: 2_000, isUnwatched })
      run(4)
      return [client.info(), stacks.sides.map(({ stack }) => stack.counters())]
    })
    expect(watched).toEqual(plain)
  })

  it('of an idle connection come once for each reader', () => {
    const { run, evidence, watches } = begin({ writes: 0 })
    run(2)
    watches[0]!.repeat()
    run(2)
    expect(evidence().own).toHaveLength(2)
  })

  it.each(['address', 'address6'] as const)(
    'are bounded, and find the busy one of many connections (%s)',
    family => {
      const { stacks, connect, run, evidence } = begin({ delay: '1ms' })
      const [client, server] = Array.from({ length: 8 * FOLLOWED_MAX }, () =>
        connect(stacks.server[family]),
      ).at(-1)!
      run(0.01, client, server)
      expect(evidence().own).toHaveLength(REPORTED_MAX)
      run(2, client, server)
      const { own } = evidence()
      expect(own.length).toBeLessThan(FOLLOWED_MAX + 30)
      expect(own.filter(one => one.acked > 0 && one.isPartial).length).toBeGreaterThan(17)
    },
  )
})
