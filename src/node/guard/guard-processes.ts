/**
 * The guard processes that the nodes of this process share. Each has an inbox: a mailbox that holds the mailboxes of
 * its nodes. A node changes only its own mailbox, so no other node is unguarded meanwhile. When an inbox is full, a
 * further guard starts.
 */
import { WaitingGuard } from '../../stack/host/process/waiting-guard.ts'
import type { Shim } from '../../stack/host/shim.ts'
import { Mailbox, receiveAll } from './mailbox.ts'

/** A node, as far as its guard process is concerned. */
export interface GuardClient {
  readonly shim: Shim
  /** Process lists show a guard with the name of its first node. */
  readonly name: string
  warn(error: Error): void
}

/** A node's place at a waiting guard. */
export interface GuardSlot {
  readonly mailbox: Mailbox
  /** Empties the mailbox at once. The last node ends the guard, and the result resolves once that has exited. */
  leave(): Promise<void>
}

const waiting = new Set<SharedGuard>()

/** A guard that waits for the death of this process. */
class SharedGuard {
  private readonly inbox: Mailbox
  /** A guard obeys only its own user, and a program may change its user between two nodes. */
  private readonly user = process.geteuid!()
  private readonly taken = new Set<Mailbox>()
  /** Empty mailboxes. They are used again, because only the oldest could be taken out of the inbox. */
  private readonly freeMailboxes: Mailbox[] = []
  private readonly unwarned = new Set<GuardClient>()
  private readonly shell: WaitingGuard

  constructor({ shim, name }: GuardClient) {
    this.inbox = new Mailbox(shim)
    this.shell = new WaitingGuard(name, this.inbox.receiver, error => {
      for (const ward of this.unwarned) ward.warn(error)
      this.unwarned.clear()
    })
    waiting.add(this)
  }

  /** @returns null if the node needs another guard */
  admit(ward: GuardClient): GuardSlot | null {
    if (this.user !== process.geteuid!()) return null
    const mailbox = this.freeMailboxes.pop() ?? this.addMailbox(ward.shim)
    if (mailbox === null) return null
    this.taken.add(mailbox)
    this.unwarned.add(ward)
    this.shell.start()
    const leave = (): Promise<void> => {
      mailbox.hold([])
      this.taken.delete(mailbox)
      this.unwarned.delete(ward)
      this.freeMailboxes.push(mailbox)
      return this.endIfUnused()
    }
    return { mailbox, leave }
  }

  private addMailbox(shim: Shim): Mailbox | null {
    let mailbox: Mailbox | undefined
    try {
      mailbox = new Mailbox(shim)
      if (this.inbox.offer(mailbox.receiver)) return mailbox
    } catch (error) {
      mailbox?.close()
      void this.endIfUnused()
      throw error
    }
    mailbox.close()
    return null
  }

  private async endIfUnused(): Promise<void> {
    if (this.taken.size > 0) return
    waiting.delete(this)
    for (const mailbox of [this.inbox, ...this.freeMailboxes]) mailbox.close()
    await this.shell.stop()
  }
}

/** Has a guard wait for the death of this process on behalf of a node. @throws StackError */
export function acquireGuardSlot(ward: GuardClient): GuardSlot {
  for (const guard of waiting) {
    const slot = guard.admit(ward)
    if (slot !== null) return slot
  }
  return new SharedGuard(ward).admit(ward)!
}

/** The inbox of the guard that answers for nodes which were killed while this process lives. */
let responderInbox: Mailbox | null = null

/**
 * Has a guard answer for a dead node from now on.
 * @param receiver - the receiving end of the node's mailbox; the guard gets a copy
 * @throws StackError
 */
export function respondFor(ward: GuardClient, receiver: number): void {
  if (responderInbox?.offer(receiver)) return
  const inbox = new Mailbox(ward.shim)
  try {
    inbox.hold([receiver])
  } catch (error) {
    inbox.close()
    throw error
  }
  responderInbox = inbox
  new WaitingGuard(ward.name, inbox.receiver, error => ward.warn(error)).runNow(isDone => {
    if (responderInbox === inbox) responderInbox = null
    // The guard exits with its last node, and another node may have arrived just then.
    const late = receiveAll(ward.shim, inbox.receiver)
    inbox.close()
    try {
      if (isDone) for (const fd of late) respondFor(ward, fd)
    } catch (error) {
      ward.warn(error as Error)
    }
    for (const fd of late) ward.shim.fdClose(fd)
  })
}
