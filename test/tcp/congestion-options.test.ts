/** Options of congestion controls, their need of ECN, and their ECN codepoint, on whole stacks in virtual time. */
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { runFlows } from '../../src/lab/sim/share/flows.ts'
import { Stacks, type StacksOptions } from '../../src/lab/sim/stacks.ts'
import { watchEcn } from '../../src/node/control/iperf.ts'
import type { EndLine } from '../../src/node/services/iperf/lines.ts'
import { milliseconds } from '../../src/stack/base/time.ts'
import { type AnyDiscipline, dropTail } from '../../src/stack/module/impair/discipline.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'
import { messageBytes } from '../../src/stack/streams/mblk/message.ts'
import { messageFrom, readMessage } from '../../src/stack/streams/mblk/pullup.ts'
import { M_DATA } from '../../src/stack/streams/mblk/types.ts'
import { putnext } from '../../src/stack/streams/putnext.ts'
import {
  type CongestionControl,
  cubic,
  defineCongestionControl,
  newreno,
  registerCongestionControl,
} from '../../src/stack/transport/congestion/index.ts'

function begin(control: CongestionControl, options: StacksOptions = {}) {
  const t = new Stacks(options)
  onTestFinished(() => t.finish())
  const { runtime } = t.client
  registerCongestionControl(runtime, control)
  const listener = TcpListener.open(t.server.runtime, { port: 9 })
  const pass = (ms: number): void => {
    t.settle()
    t.advance(milliseconds(ms))
  }
  const connect = (congestion: string, address = t.server.address, trafficClass = 0): TcpConnection => {
    const connection = TcpConnection.connect(runtime, {
      address,
      port: 9,
      settings: { congestion, trafficClass },
    })
    pass(100)
    return connection
  }
  const write = (connection: TcpConnection, bytes = 5_000): void => {
    connection.putmsg(messageFrom(runtime.arena, new Uint8Array(bytes), 0, bytes, 'edge')!)
    pass(2_000)
  }
  return {
    t,
    runtime,
    listener,
    pass,
    connect,
    write,
    deviations: () => runtime.deviations.read().deviations,
  }
}

describe('options', () => {
  const paced = defineCongestionControl({
    name: 'paced',
    options: { rate: 1e6, twice: false },
    checkOptions({ rate }) {
      if (rate < 100) throw new Error('rate is too low')
    },
    ownsWindow: true,
    ack(flow) {
      flow.pacingRate = flow.options.rate * (flow.options.twice ? 2 : 1)
    },
  })

  it('belong to one connection, and can change while it is open', () => {
    const { connect, write } = begin(paced)
    const connections = ['paced', 'paced:rate=2e6', 'paced:twice=true:rate=3e6'].map(text => connect(text))
    for (const connection of connections) write(connection)
    expect(connections.map(one => one.info()!.pacingRate)).toEqual([1e6, 2e6, 6e6])
    connections[1]!.set({ congestion: 'paced:rate=5e6' })
    write(connections[1]!)
    expect(connections[1]!.info()).toMatchObject({ congestion: 'paced:rate=5e6', pacingRate: 5e6 })
  })

  it.each([
    ['paced:rat=1', 'paced has no option "rat"; known: rate, twice'],
    ['paced:rate=1mbit', 'needs a number for rate'],
    ['paced:rate=1000=2', 'needs a number for rate'],
    ['paced:twice=yes', 'needs a boolean for twice'],
    ['paced:rate=1', 'paced refuses its options: rate is too low'],
    ['reno:beta=0.5', 'newreno has no option "beta"; known: none'],
    ['cubic:beta=1', 'beta has to be above 0 and below 1'],
    ['cubic:c=0', 'c has to be above 0'],
  ])('%s is refused', (text, message) => expect(() => begin(paced).connect(text)).toThrow(message))

  it('apply to a reloaded control, which fails if it has lost one', () => {
    const { runtime, connect, write, deviations } = begin(paced)
    vi.spyOn(runtime, 'event').mockReturnValue()
    const [kept, lost] = [connect('paced:rate=2e6'), connect('paced:twice=true')]
    registerCongestionControl(runtime, { ...paced, options: { rate: 1e3 } })
    for (const connection of [kept, lost]) write(connection)
    expect([kept.info(), lost.info()]).toMatchObject([{ pacingRate: 2e6 }, { congestion: 'cubic' }])
    expect(deviations()).toMatchObject([
      { kind: 'code', place: 'tcp/paced', text: expect.stringContaining('no option "twice"') },
    ])
  })

  it('change CUBIC, and leave the controls that borrow its functions as they were', () => {
    const windows = (control: Parameters<typeof runFlows>[0]['controls'][0]) =>
      runFlows({ controls: [control], link: 'rate=2mbit delay=50ms limit=10 loss=0.5%', seconds: 8 })[0]!
        .windowBytes
    const usual = windows('cubic')
    const borrower = defineCongestionControl({ ...cubic, name: 'mine', options: { gain: 1 } })
    expect(windows({ control: borrower, options: { gain: 2 } })).toEqual(usual)
    expect(windows('cubic:beta=0.7:c=0.4:fastConvergence=true')).toEqual(usual)
    for (const option of ['beta=0.5', 'c=4', 'fastConvergence=false'])
      expect(windows(`cubic:${option}`), option).not.toEqual(usual)
  })

  it('let runFlows tell two variants apart, where two definitions of one name are refused', () => {
    const run = (...controls: Parameters<typeof runFlows>[0]['controls']) =>
      runFlows({ controls, link: 'rate=4mbit delay=1ms', seconds: 2 })
    const [slow, fast] = run(...[2e4, 6e4].map(rate => ({ control: paced, options: { rate } })))
    expect(fast!.control).toBe('paced:rate=60000')
    expect(fast!.bitsPerSecond / slow!.bitsPerSecond).toBeCloseTo(3, 0)
    expect(() => run(paced, { ...paced })).toThrow('two congestion controls are named paced')
  })
})

describe('a control that needs ECN', () => {
  const needy = { ...newreno, name: 'needy', needsEcn: true }

  it.each([
    [{ needsEcn: true }, true],
    [{ exactEcn: true }, true],
    [{ ect1: true }, true],
    [{ exactEcn: true, needsEcn: false }, false],
    [{}, false],
  ])('with %j, a connection requests it: %s', (keys, ecn) => {
    const { connect, write, deviations } = begin({ ...newreno, name: 'mine', ...keys })
    const connection = connect('mine')
    write(connection)
    expect([connection.info()!.ecn, deviations()]).toEqual([ecn, []])
  })

  it.each([
    ['the peer refuses', [{}, { ecn: 0 }], 'needy', 'on both ends'],
    ['its node refuses', [{ ecn: 0 }, {}], 'needy', 'remove the TCP setting "ecn: 0"'],
    ['it is chosen after the handshake', [{}, {}], 'cubic', 'on both ends'],
  ] as const)('is reported once for each connection that sends, if %s', (_, tcp, first, remedy) => {
    const { connect, write, pass, deviations } = begin(needy, { tcp })
    const [sending, silent] = [connect(first), connect(first)]
    for (const connection of [sending, silent]) connection.set({ congestion: 'needy' })
    silent.close()
    pass(100)
    expect(deviations()).toEqual([])
    write(sending)
    write(sending)
    expect(deviations()).toMatchObject([
      { kind: 'skipped', place: 'tcp/needy', count: 1, remedy: expect.stringContaining(remedy) },
    ])
  })

  it('makes a test of iperf warn if ECN or the exact echo was missing', () => {
    const { runtime, connect, write } = begin({ ...needy, exactEcn: true }, { tcp: [{}, { ecn: 0 }] })
    const end = (remote: string) =>
      ({ streams: [{ sending: true }], congestion: { own: 'needy', remote } }) as unknown as EndLine
    const first = watchEcn(runtime)
    write(connect('needy'))
    expect(first(end('needy'))).toEqual([expect.stringContaining('sent without ECN')])
    const second = watchEcn(runtime)
    expect(second(end('needy'))).toEqual([])
    expect(second(end('cubic'))).toEqual([expect.stringContaining('the server used cubic')])
  })

  const LOSSY: StacksOptions['impair'] = [{ rate: '1mbit', queue: 'lossy' }, {}]
  const losing = (lost: number): AnyDiscipline => ({
    ...dropTail,
    name: 'lossy',
    enqueue: (queue, packet) => (lost-- > 0 ? queue.drop(packet) : queue.state.push(packet)),
  })

  it.each([
    [3, true],
    [4, false],
  ])('after %i lost SYNs, has ECN: %s', (lost, ecn) => {
    const { connect, pass } = begin(needy, { queues: [losing(lost)], impair: LOSSY })
    const connection = connect('needy')
    pass(20_000)
    expect(connection.info()).toMatchObject({ state: 'ESTABLISHED', ecn })
  })

  it.each([
    ['skipped', 'virtual'],
    ['late', 'real'],
  ])('is %s if SYNs time out in %s time', (kind, time) => {
    const { runtime, connect, pass, write, deviations } = begin(needy, { queues: [losing(4)], impair: LOSSY })
    if (time === 'real') Object.assign(runtime, { pace: {} })
    const connection = connect('needy')
    pass(20_000)
    write(connection)
    expect(deviations()).toMatchObject([
      { kind, place: 'tcp/needy', remedy: expect.stringContaining('timed out') },
    ])
  })

  it.each([
    ['gives ECN up after a lost SYN', 2, 'late', 'timed out'],
    ['never requests it', 1, 'skipped', 'on both ends'],
  ] as const)('is reported by a server in real time, whose client %s', (_, ecn, kind, remedy) => {
    const { t, pass } = begin(needy, { queues: [losing(1)], impair: LOSSY, tcp: [{ ecn }, {}] })
    const { runtime } = t.server
    registerCongestionControl(runtime, needy)
    Object.assign(runtime, { pace: {} })
    const listener = TcpListener.open(runtime, { port: 10, settings: { congestion: 'needy' } })
    for (let i = 0; i < 2; i++)
      TcpConnection.connect(t.client.runtime, { address: t.server.address, port: 10 })
    pass(5_000)
    for (let i = 0; i < 2; i++) listener.accept()!.write(new Uint8Array(100))
    pass(1_000)
    expect(runtime.deviations.read().deviations).toMatchObject([
      { kind, place: 'tcp/needy', remedy: expect.stringContaining(remedy) },
    ])
  })
})

describe('ECT(1)', () => {
  const EF = 46 << 2
  const [NOT_ECT, ECT1, ECT0] = [0, 1, 2]
  const HEADERS_BYTES_MAX = 100
  const scalable = { ...newreno, name: 'scalable', ect1: true }

  it.each([
    ['address', true],
    ['address6', true],
    ['address', false],
  ] as const)('is on the GSO packets to an %s if the control asks: %s', (family, ect1) => {
    const { t, connect, write } = begin({ ...scalable, ect1, needsEcn: true })
    const packets: { bytes: number; bits: number }[] = []
    t.server.link!.push({
      name: 'tap',
      hiwat: 1 << 20,
      lowat: 0,
      open() {},
      close() {},
      write: { put: putnext },
      read: {
        put(q, mp) {
          const head = Buffer.alloc(2)
          if (mp.type === M_DATA) {
            readMessage(mp, 0, head, 0, 2, 'edge')
            packets.push({
              bytes: messageBytes(mp),
              bits: family === 'address' ? head[1]! : (head.readUint16BE() >> 4) & 0xff,
            })
          }
          putnext(q, mp)
        },
      },
    })
    write(connect('scalable', t.server[family], EF), 30_000)
    expect(packets.some(({ bytes }) => bytes > 10_000)).toBe(true)
    expect(packets.map(({ bits }) => bits)).toEqual(
      packets.map(({ bytes }) => EF | (bytes <= HEADERS_BYTES_MAX ? NOT_ECT : ect1 ? ECT1 : ECT0)),
    )
  })

  it('RFC 3168 §6.1.5: a queue sees it and marks it, but not on a retransmission', () => {
    const seen: number[] = []
    const causes = new Set<string>()
    const watch: AnyDiscipline = {
      ...dropTail,
      name: 'watch',
      enqueue(queue, packet) {
        if (packet.bytes > HEADERS_BYTES_MAX) seen.push(packet.trafficClass)
        if (seen.length === 5) queue.mark(packet)
        if (seen.length === 100) queue.drop(packet)
        else queue.state.push(packet)
      },
    }
    const control = defineCongestionControl({
      ...scalable,
      ssthresh(_, bytes, cause) {
        causes.add(cause)
        return bytes / 2
      },
    })
    runFlows({ controls: [control], queues: [watch], link: 'rate=2mbit delay=5ms queue=watch', seconds: 2 })
    expect([...causes]).toEqual(['ecn', 'loss'])
    expect(seen.filter(bits => bits !== ECT1)).toEqual([NOT_ECT])
  })
})
