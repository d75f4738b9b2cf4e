/** Knows whether a user's code may still use a `Packet`, and whether the `Packet` still owns its message. */
import { type Call, misuse } from '../../checks/calls/misuse.ts'
import { acquire, checkBorrowed, checkHeld } from '../../checks/calls/ownership.ts'
import type { ModuleSupervisor } from '../../checks/module-supervisor.ts'
import type { Arena } from '../../streams/mblk/arena.ts'
import { type BorrowedMblk, type Mblk, toProgram } from '../../streams/mblk/mblk.ts'
import type { AnyQueue } from '../../streams/module.ts'
import { finishInnerChecksum } from '../payload.ts'
import { packetLines } from '../print.ts'
import { PacketWriter } from '../writer.ts'

/** One direction of a packet module's instance, as its packets see it. */
export interface PacketOwner {
  readonly queue: AnyQueue
  /** True if the link carries frames at the module's position. */
  readonly framed: boolean
  hold(access: PacketAccess): void
  accept(access: PacketAccess): boolean
  acceptFragments(access: PacketAccess, mtu: number): boolean
  /** Called when the module has dropped a packet that it held. */
  release(access: PacketAccess): void
  /** @param mp - consumed; null if it could not be made */
  sendBack(mp: Mblk | null): boolean
  /** Makes the module fail, also outside its procedures. */
  fail(error: unknown): void
}

export class PacketAccess {
  readonly cursor = new PacketWriter()
  /** Null for a `Packet` that the user made. */
  owner: PacketOwner | null = null
  /** True once a module's packet has gone on: its hook has returned, or it was accepted. */
  isPassedOn = false
  isAccepted = false
  /** True from `hold` on. The object is then never used for another packet. */
  isHeld = false
  /** The owner of the open message's blocks. */
  private keeper: Mblk['keeper'] = null
  /** The message whose fields the cursor shows, if that is not the open one. */
  private borrowed: BorrowedMblk | null = null
  /** True if the cursor has read other bytes since the message was opened. */
  private isCursorMoved = false

  /** Opens a packet that has just arrived at a packet module. */
  begin(mp: Mblk, framed: boolean): void {
    this.isPassedOn = this.isAccepted = this.isCursorMoved = false
    // Comparing is cheaper than the write barrier of a store.
    if (this.keeper !== mp.keeper) this.keeper = mp.keeper
    this.cursor.open(mp, framed)
  }

  /** Checks a message that the user opens. @returns the cursor */
  receive(call: Call, mp: Mblk): PacketWriter {
    const { cursor } = this
    if (this.isPassedOn) throw this.lateUseError(call)
    if (cursor.message !== mp) {
      // The instances of a module may share one `Packet`, and one of them may have failed while it was open.
      if ((this.keeper as ModuleSupervisor | null)?.hasFailed === true) this.abandon()
      else this.mustOwn(call)
    }
    checkHeld(call, mp)
    const { running } = mp.dblk.arena
    if (running !== null && mp.keeper !== running) acquire(mp)
    this.keeper = mp.keeper
    this.borrowed = null
    this.isCursorMoved = false
    return cursor
  }

  /** Notes that the cursor reads a message without opening it. @param mp - null for plain bytes */
  noteBorrowed(mp: BorrowedMblk | null): void {
    this.borrowed = mp
    this.isCursorMoved = mp !== this.cursor.message
  }

  /** The mark of the message whose fields the cursor shows; 0 for plain bytes, or after a drop. */
  get currentMark(): number {
    const { message, dropped } = this.cursor
    const mp = this.isCursorMoved ? this.borrowed : (message ?? (dropped === null ? this.borrowed : null))
    return mp?.mark ?? 0
  }

  /** Gives the open message to the caller. If the caller has passed it on already, its next use is refused. */
  takeMessage(): Mblk {
    const mp = this.cursor.take()!
    if (!this.isCursorMoved) this.borrowed = mp
    return this.owns(mp) ? this.transferToCaller(mp) : mp
  }

  /** True if the user has taken the message, and has neither passed it on nor freed it. */
  get isHeldByUser(): boolean {
    return this.cursor.dropped === null && this.borrowed !== null && this.owns(this.borrowed as Mblk)
  }

  /** Makes the caller the holder of a message that was made from the open one. */
  transferToCaller(mp: Mblk): Mblk {
    if (mp.dblk.arena.running !== null || this.keeper === null) return acquire(mp)
    this.mark(mp)
    return this.keeper === 'taken' ? toProgram(mp) : mp
  }

  /** Call it after a change that may have added blocks outside a module's procedures. @returns `result` */
  markNewBlocks(result: boolean): boolean {
    if (this.keeper !== null) this.mark(this.cursor.message)
    return result
  }

  private mark(mp: Mblk | null): void {
    // Another instance's hook may change a held packet.
    for (let bp = mp; bp !== null; bp = bp.cont)
      if (bp.keeper === null || this.isHeld) bp.keeper = this.keeper
  }

  drop(call: Call, reason: string): false {
    if (this.isPassedOn) throw this.lateUseError(call)
    this.mustOwn(call)
    this.cursor.drop(reason)
    if (this.isHeld) this.owner!.release(this)
    return false
  }

  /** Frees what is left of the open message after a fault. */
  abandon(): void {
    const mp = this.cursor.take()
    if (mp !== null && this.owns(mp)) mp.dblk.arena.salvage(mp)
  }

  /** True if the message has not been passed on, queued or freed since it was opened. */
  owns({ live, queued, keeper, dblk }: Mblk): boolean {
    return (
      live === true &&
      queued === false &&
      (keeper === this.keeper || (keeper !== null && keeper === dblk.arena.running))
    )
  }

  mustOwn(call: Call): void {
    const mp = this.cursor.message
    if (mp !== null && !this.owns(mp)) throw this.lostMessageError(call, mp)
  }

  /** Checks that the packet can be changed. A dropped packet passes, since its setters return false. */
  mustBeOpen(call: Call): void {
    const mp = this.cursor.message
    if (mp === null || this.isCursorMoved || !this.owns(mp)) this.checkChange(call)
  }

  private checkChange(call: Call): void {
    if (this.isPassedOn) throw this.lateUseError(call)
    this.mustOwn(call)
    if (this.cursor.dropped !== null) return
    const advice = 'call packet.open(mp) in place of read(mp), and change the packet before packet.take()'
    throw misuse(call, null, `the Packet has no open message to change; ${advice}`)
  }

  /** Call it before the user gets at the bytes, and may change them without a setter. */
  noteDamage(): void {
    const mp = this.cursor.message
    if (mp !== null && !this.isCursorMoved && this.owns(mp)) this.cursor.noteDamage()
  }

  /** Checks a call that only a packet module's packets have. */
  ownerFor(call: Call): PacketOwner {
    if (this.owner === null) {
      const advice = 'a plain module uses packet.take(), and then putq, putnext or qreply'
      throw misuse(call, null, `only the packets of definePacketModule have this call; ${advice}`)
    }
    this.mustBeOpen(call)
    return this.owner
  }

  /** Checks that the cursor's bytes can be copied. @returns the arena that counts the copy; null for plain bytes */
  prepareCopy(call: Call): Arena | null {
    const { cursor, borrowed } = this
    if (cursor.message !== null && !this.isCursorMoved) {
      this.mustOwn(call)
      const { arena } = cursor.message.dblk
      finishInnerChecksum(cursor)
      return arena
    }
    if (borrowed === null || cursor.dropped !== null) return null
    checkBorrowed(call, borrowed)
    return borrowed.dblk.arena
  }

  private lostMessageError(call: Call, mp: Mblk): Error {
    this.cursor.take()
    const advice =
      this.owner === null
        ? 'Get it back with packet.take() first, and use the result'
        : 'Leave packet.message to Putnext, and use packet.drop(reason) or packet.hold()'
    const text = `the message that the Packet has open was passed on, queued or freed. ${advice}`
    return misuse(call, mp.dblk.arena, text, 'ERR_MODULE_FAULT')
  }

  /** Makes the error for a call that has dropped the packet. The module fails even if it catches the error. */
  fail(call: Call, arena: Arena, text: string): Error {
    const { owner } = this
    if (this.isHeld) owner!.release(this)
    const error = misuse(call, arena, text, 'ERR_MODULE_FAULT')
    if (arena.running === null && owner !== null && !owner.queue.removed) owner.fail(error)
    return error
  }

  /** Makes the error for a use of a packet that has gone on. The module fails even if it catches the error. */
  lateUseError(call: Call): Error {
    const owner = this.owner!
    const { arena } = owner.queue.stream.runtime
    const hook = owner.queue.isRead ? 'up' : 'down'
    const text = this.isAccepted
      ? 'the packet was used after accept() had passed it on. Give it one verdict, as your last use of it'
      : `the packet was used after "${hook}" had returned. To decide later, call packet.hold() before that, ` +
        'and before any await. To remember a packet, copy its fields'
    const error = misuse(call, arena, text, 'ERR_MODULE_FAULT')
    if (arena.running === null && !owner.queue.removed) owner.fail(error)
    return error
  }

  /** The lines that `console.log` shows. @param cursor - this one's, or its cursor on a quoted packet */
  describe(cursor: PacketWriter): string[] {
    if (this.isPassedOn) return [this.isAccepted ? 'accepted' : 'gone: its hook has returned']
    const { dropped, message } = this.cursor
    const mp = message ?? (dropped === null ? (this.borrowed as Mblk | null) : null)
    if (mp?.live === false) return ['its message was freed']
    const status = dropped !== null ? `dropped: ${dropped}` : this.isHeld ? 'held' : null
    return packetLines(cursor, cursor === this.cursor ? mp : null, status)
  }
}
