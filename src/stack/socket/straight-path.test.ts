// @module-tag long
import { createHash } from 'node:crypto'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { TestLink } from '../../../test/support/inet/test-link.ts'
import { request } from '../../../test/support/inet/udp/udp-test.ts'
import { parseAddress } from '../base/address/address.ts'
import { Prng } from '../base/prng.ts'
import { milliseconds } from '../base/time.ts'
import { chainOf, flat } from '../checks/testing/messages.ts'
import { makeTestRuntime } from '../checks/testing/runtime.ts'
import { IpFastPath } from '../inet/ip/fast-path.ts'
import { Destinations } from '../inet/ip/routing/destinations.ts'
import { lowerPathMtu } from '../inet/ip/routing/lower-path-mtu.ts'
import { InetStack } from '../inet/stack.ts'
import { TcpTransport } from '../inet/tcp/stream/transport.ts'
import { LINK_CSUM, LINK_TSO4 } from '../streams/link-info.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import type { AnyQueue } from '../streams/module.ts'
import { putnext } from '../streams/putnext.ts'
import { Stream } from '../streams/stream.ts'
import {
  FAMILY,
  HOP_LIMIT,
  INTERFACE,
  LOCAL,
  SEGMENT_SIZE_FIELD,
  TRAFFIC_CLASS,
} from '../transport/unitdata.ts'
import { TcpConnection } from './tcp/connection.ts'
import { TcpListener } from './tcp/listener.ts'

const ROUNDS = 340

/** One of two stacks with two links between them. It logs all that can be seen of it. */
class DrawnHost {
  readonly test = makeTestRuntime({ arenaOptions: { poison: false } })
  readonly stack = new InetStack(this.test.runtime)
  readonly links = [0, 1].map(() => new TestLink(this.test.runtime))
  readonly connections: TcpConnection[] = []
  readonly log: string[] = []
  private readonly endpoints: Stream[]
  private readonly random: Prng
  private readonly self: number
  private readonly peer: string
  /** Undoes the last change. */
  private undo: (() => void) | undefined

  constructor(self: number, random: Prng) {
    this.self = self
    this.random = random
    this.peer = `10.0.0.${3 - self}`
    const { runtime } = this.test
    for (const [n, { stream }] of this.links.entries())
      this.stack.attachLink(stream, { name: `link${n}`, addresses: [`10.0.${n}.${self}/24`] })
    this.endpoints = [
      { bind: { port: 7 } },
      { bind: { address: `10.0.1.${self}` } },
      { connect: { address: this.peer, port: 7 }, ttl: 9, trafficClass: 32 },
      { family: 6, ipv6Only: true, bind: { port: 9 } },
      { dontFragment: true },
    ].map(options => Stream.open(runtime, 'udp', { options }))
    const listener = TcpListener.open(runtime, { port: 7 })
    listener.onConnection = () => {
      for (let one = listener.accept(); one !== null; one = listener.accept()) this.connections.push(one)
    }
  }

  private pick<T>(...choices: T[]): T {
    return choices[this.random.below(choices.length)]!
  }

  private note(place: string, mp: Mblk): void {
    const digest = createHash('sha1').update(flat(mp)).digest('hex')
    this.log.push([place, digest, mp.offload, mp.gsoSize, mp.nextHop].join())
  }

  private data(): Mblk {
    const bytes = new Uint8Array(this.pick(2, 33, 200, 1_100, 1_472, 1_473, 5_000)).fill(this.log.length)
    return chainOf(this.test.arena, bytes, this.pick([], [], [1]), this.pick(128, 128, 128, 10))
  }

  private sendDatagram(): void {
    const odd = this.pick('0.0.0.0', '224.0.0.1', '10.0.0.255', '10.9.9.9', '127.0.0.1', '::1', '10.0.1.1')
    const to = parseAddress(this.pick(this.peer, this.peer, this.peer, this.peer, '', odd))
    const mp = request(this.test, to, this.pick(7, 7, 7, 7, 8, 0), this.data())
    const words = this.test.arena.words.subarray(mp.rptr >> 2)
    const field = this.pick(FAMILY, HOP_LIMIT, INTERFACE, SEGMENT_SIZE_FIELD, TRAFFIC_CLASS, LOCAL)
    if (this.random.below(4) === 0) words.set(parseAddress(`10.0.0.${this.pick(1, 2)}`)!.words, LOCAL)
    if (this.random.below(4) === 0) words[field] = 3
    if (!this.pick(...this.endpoints).putmsg(mp)) freemsg(mp)
  }

  /** Pushes a module that logs each message, as a capture does. */
  private capture(stream: Stream): () => void {
    const put = (q: AnyQueue, mp: Mblk): void => {
      this.note(q.holderName, mp)
      putnext(q, mp)
    }
    stream.push({
      name: 'seen',
      hiwat: 2,
      lowat: 1,
      open: () => null,
      close() {},
      read: { put },
      write: { put },
    })
    return () => stream.pop()
  }

  /** Wraps the put procedures of a stream, as a watcher does. */
  private watch({ top, bottom }: Stream): () => void {
    const queues: AnyQueue[] = [top, bottom.other]
    const puts = queues.map(q => q.put)
    for (const [n, queue] of queues.entries())
      queue.put = (q, mp) => {
        this.note(q.holderName, mp)
        puts[n]!(q, mp)
      }
    return () => {
      for (const [n, queue] of queues.entries()) queue.put = puts[n]!
    }
  }

  private filter(): () => void {
    const { ip } = this.stack.cores
    const judge = (mp: Mblk): boolean => {
      this.note('filter', mp)
      const passes = this.random.below(20) > 0
      if (!passes) freemsg(mp)
      return passes
    }
    ip.filter = { input: judge, output: judge, forward: judge, error: judge, superDatagram: () => true }
    return () => void (ip.filter = null)
  }

  /** Undoes the last change, and makes the one with this number. */
  change(number: number): void {
    const { stack } = this
    const { ip, transport, udp } = stack.cores
    const link = this.links[0]!
    const peer = parseAddress(this.peer)!.words
    const route = { prefix: this.peer, gateway: `10.0.1.${3 - this.self}` }
    const own = `10.0.0.${this.self}/24`
    const both = (change: () => unknown, undo?: () => void) => () => {
      change()
      return undo
    }
    const changes = [
      () => this.capture(transport.lower!.stream),
      () => this.capture(udp.lower!.stream),
      () => this.capture(link.stream),
      () => this.filter(),
      () => this.watch(transport.lower!.stream),
      both(
        () => stack.addRoute(route),
        () => stack.removeRoute(route),
      ),
      both(
        () => stack.removeAddress('link0', own),
        () => stack.addAddress('link0', own),
      ),
      both(
        () => link.change({ up: false }),
        () => link.change({ up: true }),
      ),
      both(
        () => link.change({ mtu: this.pick(552, 1_300) }),
        () => link.change({ mtu: 1_500 }),
      ),
      both(
        () => Object.assign(link, { blocked: true }),
        () => link.unblock(),
      ),
      both(
        () => lowerPathMtu(ip, 4, ...peer, 1_000),
        () => stack.clearPathMtu(),
      ),
      both(() => ip.destinations.evict(...peer)),
      both(() => link.change({ capabilities: this.pick(0, LINK_CSUM | LINK_TSO4) })),
      both(() => stack.setHopLimit(this.pick(5, 64))),
      both(() => this.connections.shift()?.abort()),
      both(() => this.connect()),
    ]
    this.undo?.()
    this.undo = changes[number % changes.length]!()
  }

  connect(): void {
    this.connections.push(TcpConnection.connect(this.test.runtime, { address: this.peer, port: 7 }))
  }

  work(): void {
    for (let n = 0; n < 4; n++) this.sendDatagram()
    const open = this.connections.filter(one => one.closeReason === null)
    const data = this.data()
    if (open.length === 0 || !this.pick(...open).putmsg(data)) freemsg(data)
    this.test.advance(milliseconds(20))
    for (const [n, reader] of [...this.endpoints, ...open].entries())
      for (let mp = reader.getmsg(); mp !== null; mp = reader.getmsg()) {
        this.note(`program ${n}`, mp)
        freemsg(mp)
      }
  }

  /** Carries packets to the other host. Some are damaged, padded or cut into blocks. */
  carryTo(other: DrawnHost): void {
    for (const [n, link] of this.links.entries())
      for (const { bytes, ...offload } of link.sent.splice(0)) {
        const fate = this.random.below(30)
        const position = this.random.below(Math.min(bytes.length, 56))
        if (fate === 0) bytes[position]! ^= 1 << this.random.below(8)
        const padded = fate === 1 ? Buffer.concat([bytes, Buffer.alloc(3)]) : bytes
        const mp = Object.assign(chainOf(other.test.arena, padded, fate > 25 ? [position] : [], 64), offload)
        this.note(`link${n} ${offload.csumStart}`, mp)
        other.links[n]!.bringMessage(mp)
      }
  }
}

function run(seed: number) {
  const random = new Prng(seed)
  const hosts = [1, 2].map(self => new DrawnHost(self, random))
  for (const host of hosts) host.connect()
  for (let round = 1; round <= ROUNDS; round++)
    for (const [n, host] of hosts.entries()) {
      if (round % 10 === 0) host.change(round / 10 + n * seed)
      host.work()
      host.carryTo(hosts[1 - n]!)
    }
  return hosts.map(({ stack, test, log }) => {
    const counters = structuredClone(stack.counters())
    expect(test.runtime.counters['module-faults']).toBe(0)
    stack.close()
    test.finish()
    return { log, counters, events: test.events }
  })
}

describe('inet/ip/straight-path', () => {
  afterEach(() => vi.restoreAllMocks())

  it.each([1, 2, 3])('does what the general path does, through changes in mid-flow (seed %i)', seed => {
    const sent = vi.spyOn(IpFastPath.prototype, 'send')
    const taken = vi.spyOn(TcpTransport.prototype, 'takeSegment')
    const straight = run(seed)
    expect(sent.mock.calls.filter(([, headerBytes]) => headerBytes === 8).length).toBeGreaterThan(100)
    expect(sent.mock.calls.filter(([, headerBytes]) => headerBytes > 8).length).toBeGreaterThan(100)
    expect(taken.mock.results.filter(({ value }) => value).length).toBeGreaterThan(100)
    taken.mockReturnValue(false)
    vi.spyOn(IpFastPath.prototype, 'takes').mockReturnValue(false)
    vi.spyOn(Destinations.prototype, 'isLastInput4').mockReturnValue(false)
    expect(straight).toEqual(run(seed))
  })
})
