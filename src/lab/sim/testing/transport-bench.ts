/** The fixture of the rules for transports: two stacks on an impaired wire in virtual time, and programs on them. */

import { assert } from '../../../stack/base/errors.ts'
import { Prng } from '../../../stack/base/prng.ts'
import { seconds } from '../../../stack/base/time.ts'
import { Lockstep } from '../../../stack/checks/lockstep.ts'
import { makeWire } from '../../../stack/driver/wire.ts'
import type { CustomTransport } from '../../../stack/inet/custom/define.ts'
import { replacementBy } from '../../../stack/inet/custom/replacement.ts'
import { InetStack } from '../../../stack/inet/stack.ts'
import { impairModule } from '../../../stack/module/impair/impair.ts'
import { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { TcpListener } from '../../../stack/socket/tcp/listener.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { Arena } from '../../../stack/streams/mblk/arena.ts'
import { M_DATA } from '../../../stack/streams/mblk/types.ts'
import { builtIn, type ModuleInfo } from '../../../stack/streams/module.ts'
import { putnext } from '../../../stack/streams/putnext.ts'
import { Stream } from '../../../stack/streams/stream.ts'
import { LinkBreaker } from './outage.ts'

const PORT = 7_000
/** Longest wait for one step of a rule, in virtual seconds. TCP gives a silent peer up after about 15 minutes. */
const WAIT_SECONDS = 1_800

/** A program on one end of a connection. It compares all that it reads with what its peer wrote. */
export class BenchProgram {
  readonly name: string
  readonly socket: TcpConnection
  peer: BenchProgram | null = null
  /** Bytes that it wants to have written. */
  targetBytes = 0
  shutsDown = false
  reads = true
  /** `open`, `closed`, or the code of the error that ended the connection. */
  outcome = 'open'
  private isReadable = false
  private isWritable = true
  /** Its data, repeated. The length is a prime, so that no window or segment size hides misplaced bytes. */
  private readonly pattern: Uint8Array

  constructor(name: string, socket: TcpConnection, random: Prng) {
    this.name = name
    this.socket = socket
    this.pattern = new Uint8Array(9_973).map(() => random.int32())
    socket.onReadable = () => (this.isReadable = true)
    socket.onWritable = () => (this.isWritable = true)
    socket.onClosed = (_reason, error) => (this.outcome = error?.code ?? 'closed')
  }

  /** Writes this many more bytes, and then shuts its side down. */
  end(bytes: number): void {
    this.targetBytes += bytes
    this.shutsDown = true
  }

  /** Acts only on what the socket has announced, so that a lost wake-up shows. @returns whether bytes moved */
  work(): boolean {
    const { socket, pattern, peer } = this
    if (peer === null || socket.stream.isClosed) return false
    const before = socket.bytesRead + socket.bytesWritten
    if (this.reads && this.isReadable) this.read(peer)
    const isComplete = peer.shutsDown && socket.bytesRead === peer.targetBytes
    assert(!socket.ended || isComplete, `${this.name} read the end of the data too early`)
    while (this.isWritable && socket.bytesWritten < this.targetBytes && socket.closeReason === null) {
      const chunk = pattern
        .subarray(socket.bytesWritten % pattern.length)
        .subarray(0, this.targetBytes - socket.bytesWritten)
      this.isWritable = socket.write(chunk) === chunk.length
    }
    if (this.shutsDown && socket.bytesWritten === this.targetBytes) socket.shutdown()
    return socket.bytesRead + socket.bytesWritten > before
  }

  private read({ pattern, socket: { bytesWritten } }: BenchProgram): void {
    const into = new Uint8Array(4_096)
    this.isReadable = false
    for (let at = this.socket.bytesRead; this.socket.fill(into, 0, into.length) > 0;)
      for (let i = 0; at < this.socket.bytesRead; i++, at++)
        if (at >= bytesWritten || into[i] !== pattern[at % pattern.length])
          throw new Error(`at offset ${at}, ${this.name} read a byte that was not written there`)
  }

  toString(): string {
    const { bytesWritten, bytesRead, ended } = this.socket
    return `${this.name} (${this.outcome}) wrote ${bytesWritten} of ${this.targetBytes} bytes, and read ${bytesRead}${ended ? ' and the end' : ''}`
  }
}

export interface BenchLink {
  readonly mtu?: number
  readonly family?: 4 | 6
  /** Settings of the module `impair`, for both directions. */
  readonly impair?: object
  /** The link carries frames, so that packets wait for ARP or NDP. Over IPv6, the ends are link-local addresses. */
  readonly ethernet?: boolean
}

/** Memory of one bench after the other. Allocating so much for each would start a full garbage collection. */
let memory: Uint8Array | undefined

export class TransportBench {
  readonly time = new Lockstep(new Arena({ memory: (memory ??= new Uint8Array(64 * 1024 * 1024)) }))
  readonly programs: BenchProgram[] = []
  /** The client's stack and the server's. */
  readonly stacks: InetStack[]
  readonly listener: TcpListener
  readonly breaker = new LinkBreaker()
  /** Packets that both stacks have sent. */
  packets = 0
  /** Whether the link loses the packet of this number, counted from 1. */
  shouldDrop: (packet: number) => boolean = () => false
  /** Name of a warning that breaks the rule, as every error does. */
  forbiddenWarning: string | null = null
  private readonly faults: string[] = []
  private readonly random: Prng
  private readonly target: { address: string; port: number; transport: string }

  constructor(
    transport: CustomTransport | 'tcp',
    seed: number,
    { mtu = 1_500, family, impair, ethernet = false }: BenchLink = {},
    options: readonly unknown[] = [],
  ) {
    this.random = new Prng(seed)
    this.stacks = makeWire({ mtu, capabilities: 0, frames: ethernet }).map((driver, i) => {
      const runtime = this.time.add(
        2 * seed + i,
        ({ level, name, text }) =>
          (level === 'error' || name === this.forbiddenWarning) && this.faults.push(text),
      )
      const stack = new InetStack(
        runtime,
        transport === 'tcp' ? {} : { replace: replacementBy(transport.definition) },
      )
      const link = this.breaker.add(Stream.open(runtime, driver))
      link.push(impairModule, { delay: '5ms', ...impair, direction: 'out' })
      if (ethernet) link.push('ether', { mac: `02:00:00:00:00:0${i + 1}` })
      link.push(countingModule, this)
      stack.attachLink(link, { name: 'wire', addresses: [`10.0.0.${i + 1}/24`, `fd00::${i + 1}/64`] })
      if (transport !== 'tcp') transport.install(runtime, { options: options[i] as object })
      return stack
    })
    this.time.settle()
    this.target = {
      address: family !== 6 ? '10.0.0.2' : ethernet ? 'fe80::ff:fe00:2%wire' : 'fd00::2',
      port: PORT,
      transport: transport === 'tcp' ? transport : transport.name,
    }
    this.listener = TcpListener.open(this.stacks[1]!.runtime, this.target)
  }

  /** Begins to connect. */
  startConnect(): BenchProgram {
    return this.start('the client', TcpConnection.connect(this.stacks[0]!.runtime, this.target))
  }

  connect(): [client: BenchProgram, server: BenchProgram] {
    const client = this.startConnect()
    let isConnected = false
    let isWaiting = false
    client.socket.onConnect = () => (isConnected = true)
    this.listener.onConnection = () => (isWaiting = true)
    this.until(
      'the connection to open at both ends: each must call c.established() after its handshake',
      () => isConnected && isWaiting,
    )
    client.peer = this.start('the server', this.listener.accept()!)
    assert(this.listener.accept() === null, 'one connection was accepted twice')
    client.peer.peer = client
    return [client, client.peer]
  }

  private start(name: string, socket: TcpConnection): BenchProgram {
    this.programs.push(new BenchProgram(name, socket, this.random))
    return this.programs.at(-1)!
  }

  /** Runs stacks and programs for that many seconds at most. @returns whether `isDone` ended it */
  run(limit: number, isDone: () => boolean = () => false): boolean {
    const end = this.time.clock.now() + seconds(limit)
    for (;;) {
      this.time.settle()
      assert(this.faults.length === 0, this.faults[0]!)
      if (this.programs.filter(program => program.work()).length > 0) continue
      if (this.time.runtimes.some(({ scheduler }) => !scheduler.idle)) continue
      if (isDone()) return true
      if (this.time.clock.now() >= end) return false
      this.time.moveTo(Math.min(end, this.time.nextDeadline()))
    }
  }

  until(description: string, isDone: () => boolean): void {
    assert(this.run(WAIT_SECONDS, isDone), `waited in vain for ${description}`)
  }

  /** Closes the sockets. The stacks must then fall idle by themselves, and hold no block. */
  finish(): void {
    for (const { socket } of this.programs) socket.close()
    this.listener.close()
    this.until(
      'the last timer to stop after all sockets were closed',
      () => this.time.nextDeadline() === Infinity,
    )
    this.time.arena.assertWhole()
  }
}

const countingModule: ModuleInfo<TransportBench> = builtIn({
  name: 'counting',
  hiwat: 2,
  lowat: 1,
  open: (_q, bench) => bench as TransportBench,
  close: () => {},
  read: { put: putnext },
  write: {
    put: (q, mp) =>
      mp.type === M_DATA && q.state.shouldDrop(++q.state.packets) ? freemsg(mp) : putnext(q, mp),
  },
})
