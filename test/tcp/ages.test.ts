/**
 * A connection behaves the same at any age. Each case runs twice: once with a short stay in a state, and once with a
 * stay in which a 32-bit clock or the sequence numbers go half or all the way round. What follows must be equal.
 */
import { describe, expect, it } from 'vitest'
import { Prng } from '../../src/stack/base/prng.ts'
import type { Duration } from '../../src/stack/base/time.ts'
import { release, shutdown } from '../../src/stack/inet/tcp/close/close.ts'
import { tcpInfo } from '../../src/stack/inet/tcp/info.ts'
import { connect } from '../../src/stack/inet/tcp/open/open.ts'
import { armKeepAlive } from '../../src/stack/inet/tcp/open/start.ts'
import { countChallenge } from '../../src/stack/inet/tcp/receive/challenge.ts'
import { urgentAhead, urgentOut } from '../../src/stack/inet/tcp/receive/urgent.ts'
import { uncorkOnce } from '../../src/stack/inet/tcp/send/cork.ts'
import { resume } from '../../src/stack/inet/tcp/send/output.ts'
import type { Tcb } from '../../src/stack/inet/tcp/tcb.ts'
import { CLOSED, stateName } from '../../src/stack/transport/states.ts'
import { type LinkOptions, Pair, Receiver, Sender } from '../support/inet/tcp/pair.ts'
import { HERE, PORT } from '../support/inet/tcp/tcp-test.ts'
import { seedsOf } from '../support/run-size.ts'
import { TcpStacks } from './stacks.ts'

const MINUTE_MS = 60_000
const DAY_MS = 1_440 * MINUTE_MS
/** Half and whole periods of the clocks in microseconds and in milliseconds, in ms. */
const PERIODS_MS = [2_147_484, 4_294_968, 2 ** 31, 2 ** 32]
/** A stay in ms that outlasts every estimate and idle timer, but no period. */
const SHORT_MS = 20 * MINUTE_MS
const BUFFER_BYTES = 65_536

/** A client that sends to a server. Clocks, timestamps and sequence numbers start just before a wrap. */
class Aged {
  readonly link: { -readonly [Key in keyof LinkOptions]: LinkOptions[Key] } = {
    delayMs: 10,
    cut: true,
    bitsPerSecond: 10e6,
  }
  readonly back: typeof this.link = { delayMs: 10 }
  readonly pair: Pair
  readonly client: Tcb
  readonly server: Tcb
  readonly sender: Sender & { total: number }
  readonly receiver: Receiver
  reads = true

  constructor(seed: number, receiveBytes = BUFFER_BYTES) {
    const random = new Prng(seed)
    const startUs = (PERIODS_MS[seed % 4]! - random.below(300)) * 1_000
    const settings = { r2Ms: DAY_MS, pacing: (seed % 2) as 0 | 1 }
    const { link, back } = this
    this.pair = new Pair({
      seed,
      link,
      back,
      startUs,
      settings,
      connection: { receiveBytes },
      arenaBytes: 2 ** 24,
    })
    ;({ client: this.client, server: this.server } = this.pair.connect())
    const wrap = (): number => random.below(2) * 2 ** 31
    const bytes = (wrap() - random.below(50_000) - this.client.sndNxt) | 0
    this.skipBytes(bytes)
    this.client.firstAck = this.client.sndNxt
    const ticks = (wrap() - random.below(300) - this.server.tsRecent) | 0
    this.client.tsOffset = (this.client.tsOffset + ticks) | 0
    this.server.tsRecent = (this.server.tsRecent + ticks) | 0
    this.sender = new Sender(this.pair.a, this.client, 0)
    this.receiver = new Receiver(this.pair.b, this.server)
    this.pair.onStep = () => {
      this.sender.step()
      if (this.reads) this.receiver.step()
    }
  }

  /** Moves the sequence numbers of a drained connection as if it had carried this much. Its marks stay behind. */
  skipBytes(bytes: number): void {
    const { client, server } = this
    for (const field of ['sndUna', 'sndNxt', 'sndWl2'] as const) client[field] = (client[field] + bytes) | 0
    for (const field of ['rcvNxt', 'rcvAdv', 'lastAckSent', 'sndWl1'] as const)
      server[field] = (server[field] + bytes) | 0
    client.flight?.queue.begin(client.sndNxt)
  }

  /** Lets time pass. Timers run every 50 minutes, since a turn for each second of 50 days would take too long. */
  stay(ms: number): void {
    const { pair } = this
    const endUs = pair.nowUs + ms * 1_000
    pair.run(5 * MINUTE_MS)
    while (endUs - pair.nowUs > 55 * MINUTE_MS * 1_000) {
      pair.setNow(pair.nowUs + 50 * MINUTE_MS * 1_000)
      pair.run(50)
    }
    pair.run((endUs - pair.nowUs) / 1_000)
  }

  /** Sends more, and waits until all is acknowledged. @returns the congestion window at each step, with its time */
  transfer(bytes: number): string[] {
    const { pair, client, sender, receiver } = this
    const [startUs, windows] = [pair.nowUs, [] as string[]]
    sender.total += bytes
    pair.run(10 * MINUTE_MS, () => {
      if (!windows.at(-1)?.endsWith(` ${client.cwnd}`)) windows.push(`${pair.nowUs - startUs} ${client.cwnd}`)
      return receiver.got === sender.total && client.sndUna === client.sndNxt
    })
    expect(receiver.got).toBe(sender.total)
    return windows
  }

  /** Loses the packets with these numbers, counted from now. */
  lose(...numbers: number[]): void {
    let count = 0
    this.link.drop = () => numbers.includes(++count)
  }

  closeWindow(waitingBytes = 10_000): void {
    this.reads = false
    this.sender.total += BUFFER_BYTES + waitingBytes
    this.pair.run(5_000)
    expect(this.client.sndWnd).toBe(0)
  }

  set(settings: Partial<Tcb['settings']>): void {
    this.client.settings = { ...this.client.settings, ...settings }
    armKeepAlive(this.pair.a.tcp, this.client)
  }

  /** Seconds until the client has ended; at most an hour. */
  secondsToEnd(): number {
    const { nowUs } = this.pair
    this.pair.run(60 * MINUTE_MS, () => this.client.state === CLOSED)
    return (this.pair.nowUs - nowUs) / 1e6
  }

  /** A transfer with losses. @returns its windows, and what both ends counted meanwhile */
  goOn(bytes = 200_000): unknown {
    const ends = [this.pair.a.counters, this.pair.b.counters]
    const before = ends.map(counters => ({ ...counters }))
    this.reads = true
    this.lose(30, 31, 70)
    const windows = this.transfer(bytes)
    const counted = ends.map((counters, end) =>
      (Object.keys(counters) as (keyof typeof counters)[])
        .filter(name => counters[name] !== before[end]![name])
        .map(name => `${name} ${counters[name] - before[end]![name]}`),
    )
    return { windows, counted, states: [this.client, this.server].map(({ state }) => stateName(state)) }
  }
}

type Story = (aged: Aged, stay: () => void) => unknown

const STORIES: Readonly<Record<string, Story>> = {
  idle(aged, stay) {
    stay()
    return aged.goOn()
  },
  'idle, with keep-alive'(aged, stay) {
    aged.set({ keepAlive: true, keepIdleMs: 6 * 60 * MINUTE_MS })
    stay()
    return aged.goOn()
  },
  'idle, and then keep-alive finds the peer gone'(aged, stay) {
    stay()
    aged.link.drop = () => true
    aged.set({ keepAlive: true, keepIdleMs: 10_000, keepIntervalMs: 1_000, keepProbes: 3 })
    expect(aged.secondsToEnd()).toBeCloseTo(13, 1)
  },
  'half closed'(aged, stay) {
    shutdown(aged.pair.b.tcp, aged.server)
    stay()
    return aged.goOn()
  },
  'at a zero window'(aged, stay) {
    aged.closeWindow()
    stay()
    return aged.goOn()
  },
  'at a zero window, with BBR'(aged, stay) {
    aged.pair.run(2_000)
    aged.set({ congestion: 'bbr' })
    aged.transfer(100_000)
    aged.closeWindow()
    stay()
    return aged.goOn()
  },
  'at a zero window, corked'(aged, stay) {
    aged.closeWindow(100)
    aged.set({ cork: true })
    uncorkOnce(aged.pair.a.tcp, aged.client)
    stay()
    expect(aged.client.flight!.isCorkHeld).toBe(true)
    return aged.goOn(0)
  },
  'at a zero window, with both ends shut down'(aged, stay) {
    shutdown(aged.pair.b.tcp, aged.server)
    aged.closeWindow()
    shutdown(aged.pair.a.tcp, aged.client)
    stay()
    return aged.goOn(0)
  },
  'at a zero window, and then closed by its program'(aged, stay) {
    aged.closeWindow()
    stay()
    release(aged.pair.a.tcp, aged.client)
    expect(aged.secondsToEnd() * 1_000).toBeLessThanOrEqual(aged.pair.a.tcp.settings.rtoMaxMs + 1)
  },
  'behind a full link'(aged, stay) {
    aged.pair.a.linkHasRoom = false
    aged.sender.total += 10_000
    stay()
    aged.pair.a.linkHasRoom = true
    resume(aged.pair.a.tcp)
    return aged.goOn()
  },
}

/** Runs a story after a first transfer with losses. */
function play(story: Story, seed: number, ms: number): unknown {
  const aged = new Aged(seed)
  aged.goOn()
  const result = story(aged, () => {
    aged.stay(ms)
    // On a longer path, an estimate that no longer follows shows.
    aged.link.delayMs = 50
  })
  aged.pair.finish()
  return result
}

/** The periods, each with a little more. */
const staysOf = (seed: number): number[] => PERIODS_MS.map(ms => ms + new Prng(seed).below(2) * MINUTE_MS)

describe.each(seedsOf(8))('tcp: whole and half periods of its clocks, seed %i', seed => {
  it.each(Object.entries(STORIES))('%s', (_, story) => {
    const young = play(story, seed, SHORT_MS)
    for (const ms of staysOf(seed)) expect(play(story, seed, ms), `after ${ms} ms`).toEqual(young)
  })

  it('reports how long it was idle', () => {
    for (const ms of staysOf(seed)) {
      const aged = new Aged(seed)
      aged.transfer(1)
      aged.stay(ms)
      expect(tcpInfo(aged.pair.a.tcp, aged.client).lastReceivedMs).toBe(ms)
      aged.pair.finish()
    }
  })

  it.each(['link', 'back'] as const)('in recovery, while the direction "%s" is cut', direction => {
    const story: Story = (aged, stay) => {
      aged[direction].drop = () => true
      aged.sender.total += 10_000
      stay()
      if (aged.client.state === CLOSED) return aged.pair.a.events.at(-1)
      const { board } = aged.client.flight!
      for (let i = 0; i < board.count; i++)
        expect((aged.pair.nowUs - board.xmitUs(board.slot(i))) | 0).toBeGreaterThanOrEqual(0)
      aged[direction].drop = () => false
      aged.transfer(0)
      return aged.goOn()
    }
    const young = play(story, seed, SHORT_MS)
    for (const ms of staysOf(seed))
      expect(play(story, seed, ms), `after ${ms} ms`).toEqual(ms < DAY_MS ? young : 'closed timed-out')
  })
})

describe.each(seedsOf(8))('tcp: whole and half periods of its sequence numbers, seed %i', seed => {
  /** Leaves every kind of mark, carries `steps` times 256 MiB without a pause, and then needs each mark again. */
  function carry(steps: number): unknown {
    const aged = new Aged(seed, 2 ** 20)
    const { pair, client, server, link } = aged
    const troubles = (): unknown[] => {
      pair.a.events.length = pair.b.events.length = 0
      const ahead = urgentAhead(pair.b.tcp, server)
      aged.sender.total += 100
      aged.sender.step()
      urgentOut(pair.a.tcp, client)
      const lossy = aged.goOn()
      // A timeout, and then a slow start that fills a queue.
      aged.lose(1, 2, 3, 4)
      aged.transfer(100)
      client.ssthresh = 2 ** 20
      const slowStart = aged.transfer(500_000)
      // A late packet is resent, and reported twice.
      let count = 0
      link.drop = () => {
        link.delayMs = ++count === 5 ? 60 : 10
        return false
      }
      const late = aged.transfer(300_000)
      return [
        ahead,
        pair.b.events.includes('urgent'),
        lossy,
        slowStart,
        late,
        client.flight!.reorderMultiplier,
      ]
    }
    troubles()
    for (let step = 0; step < 17; step++) {
      aged.transfer(2_896)
      if (step < steps) aged.skipBytes(2 ** 28 - (client.sndNxt & (2 ** 28 - 1)) - 1_000)
    }
    aged.transfer(2_896)
    const result = troubles()
    pair.finish()
    return result
  }

  it('old marks of recovery, slow start and urgent data have no effect', () => {
    const young = carry(3)
    for (const steps of [9, 10, 16, 17]) expect(carry(steps), `after ${steps} steps`).toEqual(young)
  })
})

/** A timer ends these states within minutes, so no period can pass in them. */
describe('tcp: SYN-SENT, half-open and TIME-WAIT end on time across a wrap', () => {
  const STAYS: Readonly<Record<string, (pair: Pair) => () => boolean>> = {
    'SYN-SENT and half-open'(pair) {
      Object.assign(pair.bToA.options, { loss: 1 })
      pair.b.listen()
      const client = pair.a.hold(connect(pair.a.tcp, { remote: HERE, remotePort: PORT, user: { tcb: null } }))
      return () => client.state === CLOSED && pair.b.tcp.halfOpen.size === 0
    },
    'TIME-WAIT'(pair) {
      const { client, server } = pair.connect()
      release(pair.a.tcp, client)
      pair.run(100)
      release(pair.b.tcp, server)
      return () => pair.a.tcp.timeWait.size === 0
    },
  }

  /** @returns the state's length in ms, and the packets of both ends */
  function stay(enter: (pair: Pair) => () => boolean, startMs: number): number[] {
    const pair = new Pair({
      link: { delayMs: 10 },
      back: { delayMs: 10 },
      startUs: startMs * 1_000,
      arenaBytes: 2 ** 24,
    })
    const hasEnded = enter(pair)
    pair.run(100)
    expect(hasEnded()).toBe(false)
    pair.run(SHORT_MS, hasEnded)
    expect(hasEnded()).toBe(true)
    const ms = pair.nowUs / 1_000 - startMs
    pair.finish()
    return [ms, pair.aToB.packets, pair.bToA.packets]
  }

  it.each(Object.entries(STAYS))('%s', (_, enter) => {
    const young = stay(enter, 1_000)
    for (const ms of PERIODS_MS)
      for (const beforeMs of [15, 500, 20_000])
        expect(stay(enter, ms - beforeMs), `${beforeMs} ms before ${ms}`).toEqual(young)
  })
})

it.each(PERIODS_MS)('tcp: challenge ACKs get a new quota in each second around %i ms', ms => {
  const pair = new Pair({ settings: { challengeAcksPerSecond: 1 }, arenaBytes: 2 ** 24 })
  let word = 0
  for (let second = -3; second <= 3; second++) {
    pair.setNow((ms + second * 1_000) * 1_000)
    word = countChallenge(pair.a.tcp, word)
    expect([word !== 0, countChallenge(pair.a.tcp, word)]).toEqual([true, 0])
  }
  pair.finish()
})

it.each(PERIODS_MS)('tcp: timers run after the host was suspended for %i ms', ms => {
  const stacks = new TcpStacks('wire')
  const { client, server, listener } = stacks.pair()
  client.set({ keepAlive: true, keepIdleMs: 1_000 })
  stacks.settle()
  stacks.clock.advance(((ms + MINUTE_MS) * 1_000) as Duration)
  stacks.pass(1_000)
  const probes = (): number => stacks.client.stack.counters()['tcp']!['keep-alives-out']!
  const before = probes()
  stacks.pass(100_000)
  expect(probes()).toBeGreaterThan(before)
  for (const each of [client, server, listener]) each.close()
  stacks.close()
})
