/** One direction of a packet module's instance: lends packets to the module's hook, and carries out its verdicts. */
import { isPromise } from '../base/user-code.ts'
import { putnext } from '../checks/calls/queues.ts'
import { isFirstWarning } from '../checks/first-warning.ts'
import { policyOf } from '../checks/instance.ts'
import { lastPassed } from '../checks/last-passed.ts'
import { failInstance, runnerOf } from '../checks/module-supervisor.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import type { AnyQueue } from '../streams/module.ts'
import { canputnext, RD } from '../streams/queue.ts'
import type { PacketAccess, PacketOwner } from './checked/access.ts'
import { Packet } from './checked/packet.ts'
import { fragmentPacket } from './fragments.ts'
import { restoreFrame } from './headers.ts'
import type { HeldPackets } from './held.ts'
import type { PacketTally } from './tally.ts'

/**
 * Number of `Packet` objects that take turns. A packet that the module has kept is then seldom the current one, so its
 * use can be refused without an allocation for each packet. A prime does not fall in step with "every Nth packet".
 */
export const PACKETS_IN_TURN = 31

const ADVICE = 'remove "async". To decide later, give packet.hold() to an async function'

/** Names the errors that are found only after a hook has returned. */
function definePacketModule(): void {}

export class PacketSide implements PacketOwner {
  readonly queue: AnyQueue
  private readonly ring: (Packet | null)[] = new Array(PACKETS_IN_TURN).fill(null)
  private turn = 0
  private readonly held: HeldPackets
  private readonly tally: PacketTally

  constructor(queue: AnyQueue, held: HeldPackets, tally: PacketTally) {
    this.queue = queue
    this.held = held
    this.tally = tally
  }

  get framed(): boolean {
    return this.queue.state.framed
  }

  /** Opens a message for the hook. @param mp - consumed */
  lend(mp: Mblk, framed: boolean): Packet {
    const turn = this.turn + 1 === PACKETS_IN_TURN ? 0 : this.turn + 1
    this.turn = turn
    let packet = this.ring[turn] as Packet | null
    // A hook that is still running has sent something, and the answers have come around.
    if (packet === null || packet['access'].isPassedOn === false || packet['access'].isHeld === true)
      packet = this.replacePacket()
    packet['access'].begin(mp, framed)
    return packet
  }

  private replacePacket(): Packet {
    const packet = new Packet()
    packet['access'].owner = this
    this.ring[this.turn] = packet
    return packet
  }

  /** Passes a packet on after its hook has returned, unless the hook has decided otherwise. */
  finish(packet: Packet, result: unknown): void {
    const access = packet['access']
    const { keeper } = this.queue
    if (result !== undefined && isPromise(result)) this.checkPromise(access, result)
    // The hook has caught the error of a wrong call, so its verdict cannot be trusted.
    if (keeper !== null && keeper.violation !== null) return this.abandon(packet)
    if (access.isHeld === true || access.isPassedOn === true) return
    access.isPassedOn = true
    access.mustOwn(definePacketModule)
    if (access.cursor.isUnframed === true) restoreFrame(access.cursor)
    const mp = access.cursor.take()
    if (mp === null) this.countLoss(access)
    else putnext(this.queue, mp)
  }

  private countLoss(access: PacketAccess): void {
    this.tally.countDrop(access.cursor.dropped)
    if (access.isHeldByUser) this.warnOfTake()
  }

  /** It is no fault, because the module may pass the message on or free it later. */
  private warnOfTake(): void {
    const { info, stream } = this.queue
    if (!isFirstWarning(stream.runtime, info.name, 'take')) return
    const text =
      'has called packet.take() and kept the message, so the packet does not pass, and the module must free it. ' +
      'To let it pass, do not call take(). To decide later, use packet.hold()'
    stream.runtime.event('warn', 'module.leak', `${info.name} ${text}`)
  }

  /** Frees the packet of a hook that has failed. Its first block may be new, so the runtime cannot do that. */
  abandon(packet: Packet): void {
    const access = packet['access']
    if (access.isHeld) return
    access.abandon()
    access.isPassedOn = true
  }

  private checkPromise(access: PacketAccess, promise: PromiseLike<unknown>): void {
    const { queue } = this
    const isStrict = policyOf(RD(queue)) === 'stop'
    const outcome = isStrict ? 'the packet is dropped' : 'the packet has passed'
    const hook = queue.isRead ? 'up' : 'down'
    runnerOf('packet', queue).review(hook, promise, access.isHeld, `${ADVICE}. As it is, ${outcome}`)
    if (isStrict && !access.isHeld && !access.isPassedOn) access.drop(definePacketModule, 'async-hook')
  }

  fail(error: unknown): void {
    failInstance(this.queue, error)
  }

  hold(access: PacketAccess): void {
    if (access.isHeld) return
    access.isHeld = true
    if (access.cursor.message === null) this.tally.countDrop(access.cursor.dropped)
    else this.held.add(access)
  }

  release(access: PacketAccess): void {
    this.held.remove(access)
  }

  accept(access: PacketAccess): boolean {
    if (access.cursor.isUnframed) restoreFrame(access.cursor)
    this.held.remove(access)
    const mp = access.cursor.take()
    if (mp === null) return false
    access.isPassedOn = access.isAccepted = true
    this.send(this.queue, mp)
    return true
  }

  acceptFragments(access: PacketAccess, mtu: number): boolean {
    if (access.cursor.isUnframed) restoreFrame(access.cursor)
    // An answer may reach the module while one is sent, so all are made first.
    const fragments: Mblk[] = []
    const isFragmented = fragmentPacket(access.cursor, mtu, mp => fragments.push(mp))
    this.held.remove(access)
    if (isFragmented) access.isPassedOn = access.isAccepted = true
    for (const mp of fragments) this.send(this.queue, mp)
    return isFragmented
  }

  sendBack(mp: Mblk | null): boolean {
    const back = this.queue.other
    // Flow control does not slow the packets that cause replies, so a full queue would grow without bound.
    const isSent = mp !== null && !back.removed && canputnext(back)
    this.tally.count(isSent ? 'replies' : 'replies-lost')
    if (isSent) this.send(back, mp)
    else if (mp !== null) freemsg(mp)
    return isSent
  }

  /** Sends as the module, whether a procedure, a timer or a Promise calls. The next queue wakes the stack. */
  private send(q: AnyQueue, mp: Mblk): void {
    const { runtime } = q.stream
    const { arena } = runtime
    const caller = arena.running
    if (caller === null) runtime.refresh()
    for (let bp: Mblk | null = mp; bp?.live; bp = bp.cont)
      if (bp.keeper === null || bp.keeper === caller) bp.keeper = q.keeper
    arena.running = q.keeper
    try {
      putnext(q, mp)
    } finally {
      arena.running = caller
      // No procedure may be about to return, and the module has no reference to the message.
      lastPassed.mp = null
    }
  }
}
