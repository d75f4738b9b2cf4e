/** The fixture of the rules for tunnels and protocols: two stacks in virtual time, on an Ethernet that judges each packet. */
import { addressesOfEnd, optionsOfEnds, type TrialEnds } from '../../../node/links/trial-link.ts'
import { type Duration, milliseconds, seconds } from '../../../stack/base/time.ts'
import { thrownMessage } from '../../../stack/base/user-code.ts'
import { Lockstep } from '../../../stack/checks/lockstep.ts'
import { locationInStack } from '../../../stack/checks/stack-frames.ts'
import type { ComplianceCase } from '../../../stack/checks/testing/compliance.ts'
import { strayWrite, thrownText } from '../../../stack/checks/testing/compliance-cause.ts'
import { ModuleMistake, ModuleOpenError } from '../../../stack/checks/testing/compliance-error.ts'
import type { InetStackOptions } from '../../../stack/inet/stack.ts'
import { PacketValidator } from '../../../stack/packet/verify/judge.ts'
import { takeSnapshot } from '../../../stack/packet/verify/snapshot.ts'
import { allocb, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import {
  Arena,
  FRAME_BLOCK_BYTES,
  HEADER_BLOCK_BYTES,
  SUPER_BLOCK_BYTES,
} from '../../../stack/streams/mblk/arena.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import type { StackEvent } from '../../../stack/streams/runtime.ts'
import { LinkBreaker } from './outage.ts'
import { macOf, proxyReply, unwrapFrame } from './raw-frames.ts'
import { decodeAddress, parseHeaders } from './raw-packets.ts'
import { TrialNode } from './trial-node.ts'

const ARENA_BYTES = 4 * 1024 * 1024
/** Most packets at one instant. Beyond that, the ends answer each other for ever. */
const PACKETS_MAX = 20_000
/** Most packets that a node remembers. */
const SENT_MAX = 256
/** Delay of the answers in {@link NodePair.whileResolving}. ARP and NDP give up after three seconds. */
const RESOLUTION_DELAY = milliseconds(1_500)
/** Most deadlines in one call of {@link NodePair.wait}. */
const DEADLINES_MAX = 8_000
/** Warnings that indicate a mistake. */
const VIOLATION_WARNINGS = ['link.oversized', 'module.async-hook']

/** Turns a packet for a distant peer into one from that peer. No checksum changes. */
function mirrored(packet: Buffer): Buffer {
  const { sourceAt, destinationAt } = parseHeaders(packet)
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
  /** While true, the cable loses all packets but those of ARP and NDP. */
  isCut = false
  readonly breaker = new LinkBreaker()
  /** Says what the rule is doing, for the report of a failure. */
  activity = ''
  /** Sees each packet on the cable. */
  onPacket: (packet: Buffer) => void = () => {}
  /** Called at the end, before the stacks close. */
  readonly closers: (() => void)[] = []
  private readonly inFlight: [to: TrialNode, frame: Buffer][] = []
  /** The frames of ARP and NDP that are held back; null while they pass. */
  private resolutions: typeof this.inFlight | null = null
  private readonly checkers = [new PacketValidator(), new PacketValidator()]
  private readonly isMirrored: boolean
  /** True if both nodes have the same address, so that they must not hear each other claim it. */
  private readonly sharesAddress: boolean
  private readonly allocations = new Map<Mblk, Error>()
  private violation: ModuleMistake | null = null

  /** @param isMirrored - both nodes have the same addresses, and each sees the other at whatever address it sends to */
  constructor(ends: TrialEnds, isMirrored: boolean, stack?: InetStackOptions) {
    const arenas = [0, 1].map(() => new Arena({ sizeBytes: ARENA_BYTES, poison: true }))
    this.options = optionsOfEnds(ends)
    this.time = new Lockstep(arenas[0]!)
    const addresses = [0, 1].map(i =>
      isMirrored
        ? addressesOfEnd(['198.18.0.1', '2001:2::1'], this.options[i], null)
        : addressesOfEnd([`192.0.2.${i + 1}`, `2001:db8::${i + 1}`], this.options[i], this.options[1 - i]),
    )
    this.isMirrored = isMirrored
    this.sharesAddress = addresses[0]!.some(one => addresses[1]!.includes(one))
    this.nodes = arenas.map((arena, index) => {
      const runtime = this.time.add(index + 1, event => this.checkEvent(event), arena)
      const ethernet = { index, breaker: this.breaker, stack }
      return new TrialNode(runtime, addresses[index]!, mp => this.transmit(index, mp), ethernet)
    }) as [TrialNode, TrialNode]
  }

  /** @param mp - consumed */
  private transmit(from: number, mp: Mblk): void {
    const snapshot = takeSnapshot(mp)
    const frame = snapshot.bytes
    freemsg(mp)
    const bytes = unwrapFrame(frame)
    if (bytes === null) return this.resolve(from, frame)
    const problem = this.checkers[from]!.findProblem({ ...snapshot, bytes })
    if (problem !== null) this.recordViolation(`a packet on the wire is wrong: ${problem.text}`)
    const packet = this.isMirrored ? mirrored(bytes) : bytes
    if (this.sent[from]!.push(packet) > SENT_MAX) this.sent[from]!.shift()
    this.onPacket(packet)
    if (this.isCut) return
    this.inFlight.push([this.nodes[1 - from]!, Buffer.concat([frame.subarray(0, -bytes.length), packet])])
  }

  /** Carries a frame of ARP or NDP. The cable answers for every address that the other node does not answer for. */
  private resolve(from: number, frame: Buffer): void {
    const [requester, other] = [this.nodes[from]!, this.nodes[1 - from]!]
    const proxy = proxyReply(frame, macOf(1 - from))
    const queue = this.resolutions ?? this.inFlight
    if (proxy !== null && (this.sharesAddress || !other.stack.isLocal(decodeAddress(proxy.target))))
      queue.push([requester, proxy.answer])
    else if (!this.sharesAddress) queue.push([other, frame])
  }

  /** Runs `work` while the nodes have forgotten each other's MAC addresses, and wait for the answers. */
  whileResolving(work: () => void): void {
    const held: typeof this.inFlight = (this.resolutions = [])
    this.activity = 'its packets waited for ARP and NDP'
    // A link forgets its neighbours when its carrier returns.
    for (const kind of ['carrier', null] as const) {
      this.breaker.set(kind)
      this.settle()
    }
    work()
    this.advance(RESOLUTION_DELAY)
    this.resolutions = null
    this.inFlight.push(...held)
    this.settle()
  }

  /** Installs protocols, and then attaches the links. A node starts in this order, and time passes in between. */
  start(install: (node: TrialNode, index: number) => void, hasLan = false): void {
    for (const [i, node] of this.nodes.entries()) this.open(node, () => install(node, i))
    this.activity = 'its node had no links yet'
    this.advance(milliseconds(1))
    this.activity = ''
    for (const node of this.nodes) node.attach()
    if (hasLan) for (const node of this.nodes) node.attachLan()
    this.time.settle()
  }

  private checkEvent({ level, name, text }: StackEvent): void {
    // Both nodes may hold one address on purpose.
    if (name === 'ether.duplicate') return
    if (level !== 'error' && !VIOLATION_WARNINGS.includes(name)) return
    const failure = this.time.runtimes.flatMap(({ failures }) => failures.list())[0]
    this.recordViolation(failure?.reason ?? thrownText(text), failure?.place ?? locationInStack(text))
  }

  /** Records the first mistake, which the next step throws. */
  recordViolation(text: string, location: string | null = null): void {
    this.violation ??= new ModuleMistake(text, {
      place: location,
      details: this.activity ? `while ${this.activity}` : undefined,
    })
  }

  /** Opens the user's code. An exception in a callback of a stream that it opens is its mistake. */
  open<Result>({ runtime }: TrialNode, open: () => Result): Result {
    const before = new Set(runtime.streams)
    try {
      return open()
    } catch (error) {
      throw new ModuleOpenError(thrownMessage(error), {}, { cause: error })
    } finally {
      for (const stream of runtime.streams)
        if (!before.has(stream))
          stream.onUncaught = error =>
            this.recordViolation(thrownMessage(error), locationInStack((error as Error)?.stack))
    }
  }

  /** Runs until nothing is under way at this instant. @throws the first mistake */
  settle(): void {
    for (let count = 0; ; count++) {
      this.time.settle()
      if (count > PACKETS_MAX) this.recordViolation('the two ends answer each other without end')
      if (this.violation !== null) throw this.violation
      const [to, frame] = this.inFlight.shift() ?? []
      if (to === undefined) return
      to.receive(to.toMessage(frame!))
    }
  }

  advance(delay: Duration): void {
    const end = this.time.clock.now() + delay
    do this.settle()
    while (this.time.step(end))
    this.time.moveTo(end)
    this.settle()
  }

  /**
   * As {@link advance}, for long delays. It ends early once `isDone`, or after many deadlines of very fast timers.
   * @returns whether all of the delay has passed
   */
  wait(delay: Duration, isDone: () => boolean = () => false): boolean {
    const end = this.time.clock.now() + delay
    for (let left = DEADLINES_MAX; ; left--) {
      this.settle()
      if (left === 0 || isDone()) return false
      if (!this.time.step(end)) break
    }
    this.advance((end - this.time.clock.now()) as Duration)
    return true
  }

  /** Gives a node a packet from its link. */
  feed(node: TrialNode, packet: Buffer): void {
    node.receive(node.inboundFrame(packet))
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
    this.activity = 'memory was short'
    work()
    this.settle()
    for (const mp of hoards.flat()) freemsg(mp)
    this.activity = ''
  }

  /** Records from now on where each message is allocated. That is slow, so it is only for repeating a failure. */
  traceAllocations(): void {
    for (const { arena } of this.time.runtimes)
      for (const name of ['take', 'takeView'] as const) {
        const allocate = arena[name] as (...args: unknown[]) => Mblk | null
        const traced = (...args: unknown[]): Mblk | null => {
          const mp = allocate.apply(arena, args)
          if (mp !== null) this.allocations.set(mp, new Error())
          return mp
        }
        Object.assign(arena, { [name]: traced })
      }
  }

  private locationOfLeak(): string | null {
    const locations = this.allocations.entries().map(([mp, { stack }]) => mp.live && locationInStack(stack))
    return locations.find(Boolean) || null
  }

  /** Closes everything. No block and no timer may be left. */
  finish(): void {
    this.settle()
    const { activity: doing } = this
    this.activity = 'it was closing'
    for (const close of this.closers.reverse()) close()
    for (const node of this.nodes) node.close()
    this.time.close()
    this.advance(seconds(1))
    this.activity = doing
    for (const { arena } of this.time.runtimes) {
      const { blocksInUse, viewsInUse, foreignInUse } = arena.state()
      if (blocksInUse + viewsInUse + foreignInUse === 0) arena.assertWhole()
      else this.recordViolation(LEAK, this.locationOfLeak())
    }
    if (this.time.nextDeadline() !== Infinity)
      this.recordViolation('a timer is still armed after the close: cancel it')
    this.settle()
  }
}

const LEAK =
  'a message leaks: it was neither passed on nor freed. End every path, also one that drops a packet, with ' +
  'link.deliver, lower.send, link.drop or freemsg, and free kept messages at the close'

/** Ends a rule that cannot exercise its subject. The message says why, and what would help. */
export class RuleSkipped extends Error {}

/** A rule may return a note, and throws {@link RuleSkipped} if it cannot exercise its subject. */
// biome-ignore lint/suspicious/noConfusingVoidType: most rules return nothing
export type PairRules<Bench> = Readonly<Record<string, (bench: Bench) => string | void>>

/** Makes cases that each have a fresh bench, and check at their end that nothing is left. */
export function pairCases<Bench extends { readonly pair: NodePair }>(
  rules: PairRules<Bench>,
  make: () => Bench,
): ComplianceCase[] {
  return Object.entries(rules).map(([name, rule]) => {
    const attempt = (bench: Bench): void => {
      try {
        const note = rule(bench)
        if (note) one.note = note
      } catch (error) {
        const arenas = bench.pair.time.runtimes.map(({ arena }) => arena)
        if (!(error instanceof RuleSkipped)) throw strayWrite('driver', arenas) ?? error
        one.skipped = error.message
      }
      bench.pair.finish()
    }
    const run = (...[runner]: { skip?(reason: string): void }[]): void => {
      try {
        attempt(make())
      } catch (error) {
        if (!(error instanceof ModuleMistake) || error.text !== LEAK) throw error
        // The second attempt takes the same course, and fails with the line.
        const bench = make()
        bench.pair.traceAllocations()
        attempt(bench)
        throw error
      }
      if (one.skipped !== undefined) runner?.skip?.(one.skipped)
    }
    const one: ComplianceCase = { name, run }
    return one
  })
}
