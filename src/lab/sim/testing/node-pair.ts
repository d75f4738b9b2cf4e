/** The fixture of the rules for tunnels and protocols: two stacks in virtual time, and a cable that judges each packet. */
import { addressesOfEnd, optionsOfEnds, type TrialEnds } from '../../../node/links/trial-link.ts'
import { type Duration, milliseconds, seconds } from '../../../stack/base/time.ts'
import { textOf } from '../../../stack/base/user-code.ts'
import { Lockstep } from '../../../stack/checks/lockstep.ts'
import { placeInStack } from '../../../stack/checks/stack-frames.ts'
import type { ComplianceCase } from '../../../stack/checks/testing/compliance.ts'
import { strayWrite, thrownText } from '../../../stack/checks/testing/compliance-cause.ts'
import { ModuleMistake, OpenMistake } from '../../../stack/checks/testing/mistake.ts'
import { driverControl } from '../../../stack/driver/driver-control.ts'
import { InetStack, type InetStackOptions } from '../../../stack/inet/stack.ts'
import { PacketJudge } from '../../../stack/packet/verify/judge.ts'
import { snapshotOf } from '../../../stack/packet/verify/snapshot.ts'
import { builtIn } from '../../../stack/streams/built-in.ts'
import { allocb, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import {
  Arena,
  FRAME_BLOCK_BYTES,
  HEADER_BLOCK_BYTES,
  SUPER_BLOCK_BYTES,
} from '../../../stack/streams/mblk/arena.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { messageFrom } from '../../../stack/streams/mblk/pullup.ts'
import { M_DATA } from '../../../stack/streams/mblk/types.ts'
import type { AnyDriver } from '../../../stack/streams/module.ts'
import { putnext } from '../../../stack/streams/putnext.ts'
import type { Runtime, StackEvent } from '../../../stack/streams/runtime.ts'
import { Stream } from '../../../stack/streams/stream.ts'
import { headersOf } from './raw-packets.ts'

export const OUTER_MTU = 1_500
const ARENA_BYTES = 4 * 1024 * 1024
/** Most packets at one instant. Beyond that, the ends answer each other for ever. */
const PACKETS_MAX = 20_000
/** Most packets that a node remembers. */
const SENT_MAX = 256
/** Warnings that tell of a mistake. */
const MISTAKES = ['link.oversized', 'module.async-hook']

/** A stack with the link `eth0`, through which all routes lead once it is attached. */
export class TrialNode {
  readonly runtime: Runtime
  readonly stack: InetStack
  readonly addresses: readonly [v4: string, v6: string]
  private readonly cable: Stream

  /** @param transmit - consumes each packet that leaves */
  constructor(
    runtime: Runtime,
    addresses: readonly [string, string],
    transmit: (mp: Mblk) => void,
    options?: InetStackOptions,
  ) {
    const info = { mtu: OUTER_MTU, capabilities: 0, up: true }
    const cable = builtIn<AnyDriver>({
      name: 'cable',
      driver: true,
      hiwat: 1,
      lowat: 0,
      open: () => null,
      close() {},
      read: { put: putnext },
      write: { put: (q, mp) => (mp.type === M_DATA ? transmit(mp) : driverControl(q, mp, info)) },
    })
    this.runtime = runtime
    this.addresses = addresses
    this.stack = new InetStack(runtime, options)
    this.cable = Stream.open(runtime, cable, { name: 'eth0' })
  }

  attach(): void {
    const { addresses } = this
    this.stack.attachLink(this.cable, {
      name: 'eth0',
      addresses: [`${addresses[0]}/24`, `${addresses[1]}/64`],
    })
    this.stack.addRoute({ prefix: 'default', interface: 'eth0' })
  }

  messageOf(bytes: Uint8Array): Mblk | null {
    return messageFrom(this.runtime.arena, bytes, 0, bytes.length, 'edge')
  }

  /** @param mp - consumed */
  receive(mp: Mblk | null): void {
    if (mp !== null) this.cable.isClosed ? freemsg(mp) : putnext(this.cable.bottom, mp)
  }

  close(): void {
    this.stack.close()
    this.cable.close()
  }
}

/** Turns a packet for a distant peer into one from that peer. No checksum changes. */
function mirrored(packet: Buffer): Buffer {
  const { sourceAt, destinationAt } = headersOf(packet)
  const end = 2 * destinationAt - sourceAt
  const parts = [[0, sourceAt], [destinationAt, end], [sourceAt, destinationAt], [end]]
  return Buffer.concat(parts.map(([from, to]) => packet.subarray(from, to)))
}

export class NodePair {
  readonly time: Lockstep
  readonly nodes: readonly [TrialNode, TrialNode]
  /** The options of each end. */
  readonly options: readonly [unknown, unknown]
  /** The latest packets from each node, as the other gets them. */
  readonly sent: readonly [Buffer[], Buffer[]] = [[], []]
  /** While true, the cable loses all packets. */
  isCut = false
  /** Says what the rule is doing, for the report of a failure. */
  doing = ''
  /** Sees each packet on the cable. */
  onPacket: (packet: Buffer) => void = () => {}
  /** Called at the end, before the stacks close. */
  readonly closers: (() => void)[] = []
  private readonly underWay: [to: TrialNode, packet: Buffer][] = []
  private mistake: ModuleMistake | null = null

  /** @param isMirrored - both nodes have the same addresses, and each sees the other at whatever address it sends to */
  constructor(ends: TrialEnds, isMirrored: boolean, stack?: InetStackOptions) {
    const arenas = [0, 1].map(() => new Arena({ sizeBytes: ARENA_BYTES, poison: true }))
    this.options = optionsOfEnds(ends)
    this.time = new Lockstep(arenas[0]!)
    this.nodes = arenas.map((arena, i) => {
      const judge = new PacketJudge()
      const addresses = isMirrored
        ? addressesOfEnd(['198.18.0.1', '2001:2::1'], this.options[i], null)
        : addressesOfEnd([`192.0.2.${i + 1}`, `2001:db8::${i + 1}`], this.options[i], this.options[1 - i])
      const transmit = (mp: Mblk): void => {
        const snapshot = snapshotOf(mp)
        freemsg(mp)
        const problem = judge.problemOf(snapshot)
        if (problem !== null) this.blame(`a packet on the wire is wrong: ${problem}`)
        const packet = isMirrored ? mirrored(snapshot.bytes) : snapshot.bytes
        if (this.sent[i]!.push(packet) > SENT_MAX) this.sent[i]!.shift()
        this.onPacket(packet)
        if (!this.isCut) this.underWay.push([this.nodes[1 - i]!, packet])
      }
      return new TrialNode(
        this.time.add(i + 1, event => this.judge(event), arena),
        addresses,
        transmit,
        stack,
      )
    }) as [TrialNode, TrialNode]
  }

  /** Installs protocols, and then attaches the links. A node starts in this order, and time passes in between. */
  start(install: (node: TrialNode, index: number) => void): void {
    for (const [i, node] of this.nodes.entries()) this.open(node, () => install(node, i))
    this.doing = 'its node had no links yet'
    this.advance(milliseconds(1))
    this.doing = ''
    for (const node of this.nodes) node.attach()
    this.time.settle()
  }

  private judge({ level, name, text }: StackEvent): void {
    if (level !== 'error' && !MISTAKES.includes(name)) return
    const failure = this.time.runtimes.flatMap(({ failures }) => failures.list())[0]
    this.blame(failure?.reason ?? thrownText(text), failure?.place ?? placeInStack(text))
  }

  /** Records the first mistake, which the next step throws. */
  blame(text: string, place: string | null = null): void {
    this.mistake ??= new ModuleMistake(text, {
      place,
      details: this.doing ? `while ${this.doing}` : undefined,
    })
  }

  /** Opens the user's code. An exception in a callback of a stream that it opens is its mistake. */
  open<Result>({ runtime }: TrialNode, open: () => Result): Result {
    const before = new Set(runtime.streams)
    try {
      return open()
    } catch (error) {
      throw new OpenMistake(textOf(error), {}, { cause: error })
    } finally {
      for (const stream of runtime.streams)
        if (!before.has(stream))
          stream.onUncaught = error => this.blame(textOf(error), placeInStack((error as Error)?.stack))
    }
  }

  /** Runs until nothing is under way at this instant. @throws the first mistake */
  settle(): void {
    for (let count = 0; ; count++) {
      this.time.settle()
      if (count > PACKETS_MAX) this.blame('the two ends answer each other without end')
      if (this.mistake !== null) throw this.mistake
      const [to, packet] = this.underWay.shift() ?? []
      if (to === undefined) return
      to.receive(to.messageOf(packet!))
    }
  }

  advance(delay: Duration): void {
    const end = this.time.clock.now() + delay
    do this.settle()
    while (this.time.step(end))
    this.time.moveTo(end)
    this.settle()
  }

  /** Gives a node a packet from its link. */
  feed(node: TrialNode, packet: Buffer): void {
    node.receive(node.messageOf(packet))
    this.settle()
  }

  /** Runs `work` while a node has only `spare` free blocks of each size. */
  starve({ runtime: { arena } }: TrialNode, spare: number, work: () => void): void {
    const hoards = [SUPER_BLOCK_BYTES, FRAME_BLOCK_BYTES, HEADER_BLOCK_BYTES].map(size => {
      const hoard: Mblk[] = []
      for (let mp = allocb(arena, size); mp !== null; mp = allocb(arena, size)) hoard.push(mp)
      return hoard
    })
    for (const hoard of hoards) for (const mp of hoard.splice(0, spare)) freemsg(mp)
    this.doing = 'memory was short'
    work()
    this.settle()
    for (const mp of hoards.flat()) freemsg(mp)
    this.doing = ''
  }

  /** Closes everything. No block and no timer may be left. */
  finish(): void {
    this.settle()
    const { doing } = this
    this.doing = 'it was closing'
    for (const close of this.closers.reverse()) close()
    for (const node of this.nodes) node.close()
    this.time.close()
    this.advance(seconds(1))
    this.doing = doing
    for (const { arena } of this.time.runtimes) {
      const { blocksInUse, viewsInUse, foreignInUse } = arena.state()
      if (blocksInUse + viewsInUse + foreignInUse === 0) arena.assertWhole()
      else this.blame(LEAK)
    }
    if (this.time.nextDeadline() !== Infinity) this.blame('a timer is still armed after the close: cancel it')
    this.settle()
  }
}

const LEAK =
  'a message leaks: it was neither passed on nor freed. End every path, also one that drops a packet, with ' +
  'link.deliver, lower.send, link.drop or freemsg, and free kept messages at the close'

/** Ends a rule that cannot exercise its subject. The message says why, and what would help. */
export class Unchecked extends Error {}

/** A rule may return a note, and throws {@link Unchecked} if it cannot exercise its subject. */
// biome-ignore lint/suspicious/noConfusingVoidType: most rules return nothing
export type PairRules<Bench> = Readonly<Record<string, (bench: Bench) => string | void>>

/** Makes cases that each have a fresh bench, and check at their end that nothing is left. */
export function pairCases<Bench extends { readonly pair: NodePair }>(
  rules: PairRules<Bench>,
  make: () => Bench,
): ComplianceCase[] {
  return Object.entries(rules).map(([name, rule]) => {
    const run = (...[runner]: { skip?(reason: string): void }[]): void => {
      const bench = make()
      try {
        const note = rule(bench)
        if (note) one.note = note
      } catch (error) {
        if (!(error instanceof Unchecked)) throw strayWrite('driver', error) ?? error
        one.skipped = error.message
      }
      bench.pair.finish()
      if (one.skipped !== undefined) runner?.skip?.(one.skipped)
    }
    const one: ComplianceCase = { name, run }
    return one
  })
}
