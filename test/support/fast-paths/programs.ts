/** The traffic of the test of fast paths, and the programs that send and receive it. */
import { formatAddress } from '../../../src/stack/base/address/address.ts'
import { Prng } from '../../../src/stack/base/prng.ts'
import { flat } from '../../../src/stack/checks/testing/messages.ts'
import { type Destination, destination, remoteOf, UdpEndpoint } from '../../../src/stack/socket/endpoint.ts'
import { TcpConnection } from '../../../src/stack/socket/tcp/connection.ts'
import { TcpListener } from '../../../src/stack/socket/tcp/listener.ts'
import { freemsg } from '../../../src/stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../src/stack/streams/mblk/mblk.ts'
import { messageFrom } from '../../../src/stack/streams/mblk/pullup.ts'
import { digest } from './observers.ts'
import { type Pair, type PairedStack, TCP_HOST, UDP_HOST } from './pair.ts'

export const PORT = 7_000
export const FAMILIES = [4, 6] as const
/** Size of the datagrams that the filter drops. */
export const FILTERED_BYTES = 17

const times = (count: number, size: number): number[] => Array(count).fill(size)
const WRITES = [1, ...times(20, 33), 511, ...times(8, 999), 7]
/** Bytes that one burst writes to each connection. */
export const WRITTEN_BYTES = WRITES.reduce((sum, size) => sum + size)
const random = new Prng(1)
const NOISE = Uint8Array.from({ length: 128 * 1024 }, () => random.below(256))

export interface Message {
  readonly isDatagram: boolean
  readonly family: 4 | 6
  readonly bytes: Uint8Array
}

/** One burst: for each family, datagrams of mixed sizes with runs of equal ones, between short and long writes. */
export function makeBurst(number: number, runBytes: number, isLong: boolean): Message[] {
  const runs = isLong ? [...times(36, 100), ...times(96, runBytes)] : times(24, 100)
  const datagrams = [0, 1, FILTERED_BYTES, 513, 1_452, 1_473, 2_900, ...runs]
  let at = 1_000 * number
  return FAMILIES.flatMap(family =>
    datagrams.flatMap((size, i) =>
      [size, ...WRITES.slice(i, i + 1)].map((length, n) => {
        at += 131
        return { isDatagram: n === 0, family, bytes: NOISE.subarray(at, at + length) }
      }),
    ),
  )
}

export interface ProgramOptions {
  readonly receiveBytes?: number
  /** The program reads only when no more packets arrive. */
  readonly isLate?: boolean
}

/** One endpoint for both families, and a connection for each. */
export class Program {
  readonly end: PairedStack
  readonly connections = {} as Record<4 | 6, TcpConnection>
  /** Sender and content of each datagram, in order: those that were received, and those that should be. */
  readonly datagrams: string[] = []
  readonly expected: string[] = []
  readonly received = { 4: [], 6: [] } as Record<4 | 6, Uint8Array[]>
  readonly sent = { 4: [], 6: [] } as Record<4 | 6, Uint8Array[]>
  /** TCP's bytes that the peer has written, and this program has not read. */
  owed = 0
  onDatagram: () => void = () => {}
  private readonly names: Record<4 | 6, Destination>
  private readonly endpoint: UdpEndpoint
  private readonly isLate: boolean

  constructor(end: PairedStack, { receiveBytes, isLate = false }: ProgramOptions) {
    this.end = end
    this.isLate = isLate
    const nameIn = (family: 4 | 6): Destination => destination(end.address(family, UDP_HOST), PORT)
    this.names = { 4: nameIn(4), 6: nameIn(6) }
    const size = receiveBytes === undefined ? {} : { receiveBytes }
    this.endpoint = UdpEndpoint.open(end.loop.runtime, { bind: { port: PORT }, ...size })
    if (!isLate) this.endpoint.onMessage = mp => this.take(mp)
  }

  use(family: 4 | 6, connection: TcpConnection): void {
    this.connections[family] = connection
    connection.set({ noDelay: true })
    if (!this.isLate) connection.onReadable = () => this.read(family)
  }

  private take(mp: Mblk): void {
    const bytes = mp.cont === null ? new Uint8Array(0) : flat(mp.cont)
    this.datagrams.push(`${formatAddress(remoteOf(mp)).replace('::ffff:', '')} ${digest(bytes)}`)
    freemsg(mp)
    this.onDatagram()
  }

  private read(family: 4 | 6): void {
    const connection = this.connections[family]
    for (let mp = connection.getmsg(); mp !== null; mp = connection.getmsg()) {
      const bytes = flat(mp)
      this.received[family].push(bytes)
      this.owed -= bytes.length
      freemsg(mp)
    }
  }

  /** Queues a message. The stacks do not run meanwhile. */
  send({ isDatagram, family, bytes }: Message, to: Program): void {
    if (!isDatagram) {
      if (this.connections[family].write(bytes) < bytes.length) throw new Error('the connection is full')
      this.sent[family].push(bytes)
      to.owed += bytes.length
      return
    }
    const from = this.end.address(family, UDP_HOST)
    const data = messageFrom(this.end.loop.runtime.arena, bytes, 0, bytes.length, 'edge')
    if (!this.endpoint.sendTo(data, to.names[family], { from: this.names[family].address }))
      throw new Error('the endpoint is full')
    if (bytes.length !== FILTERED_BYTES) to.expected.push(`${from} ${digest(bytes)}`)
  }

  /** Runs the stacks until this program has all that was sent to it. */
  receiveAll(pair: Pair): void {
    const hasAll = (): boolean => {
      if (this.isLate) {
        pair.settle()
        for (let mp = this.endpoint.getmsg(); mp !== null; mp = this.endpoint.getmsg()) this.take(mp)
        for (const family of FAMILIES) this.read(family)
      }
      const { udp } = this.end.stack.cores
      const dropped = udp.counters['receive-full'] + this.end.tun.counters['rx-full']
      if (dropped > 0) throw new Error(`${dropped} packets were dropped for lack of room`)
      return this.owed <= 0 && this.datagrams.length >= this.expected.length
    }
    const missing = (): number => this.expected.length - this.datagrams.length
    pair.runUntil(hasAll, () => `${missing()} datagrams and ${this.owed} bytes did not arrive`)
  }
}

export function connectPrograms(pair: Pair, options: ProgramOptions): [client: Program, server: Program] {
  const [client, server] = [new Program(pair.client, options), new Program(pair.server, options)]
  const listener = TcpListener.open(pair.server.loop.runtime, { port: PORT })
  for (const family of FAMILIES) {
    const [localAddress, address] = pair.both.map(end => end.address(family, TCP_HOST)) as [string, string]
    const names = { address, port: PORT, localAddress, localPort: PORT }
    client.use(family, TcpConnection.connect(pair.client.loop.runtime, names))
    const accept = (): boolean => {
      const accepted = listener.accept()
      if (accepted !== null) server.use(family, accepted)
      return accepted !== null
    }
    pair.runUntil(accept, () => `no connection to ${address}`)
  }
  return [client, server]
}
