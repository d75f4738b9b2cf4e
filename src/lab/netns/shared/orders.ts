/**
 * The channel from commands to a shared process. A command appends an order to the lab's journal, and the process
 * answers there with the node's state. So an order needs no event loop, and all commands see the same state.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { StackError } from '../../../stack/base/errors.ts'
import {
  LabJournal,
  type LifecycleCommand,
  type LifecycleState,
  type SharedIncarnationRecord,
} from '../../state/journal.ts'
import { JournalTail } from '../../state/journal-tail.ts'
import type { LabDirectory } from '../../state/lab-directory.ts'
import { loggedStall } from '../../state/logged-failures.ts'
import { isAlive, signalProcess } from '../../state/marks.ts'

/**
 * Makes a shared process read the journal. A process that has no handler yet ignores this signal. Unlike inotify, it
 * has no limit for each user.
 */
export const ORDER_SIGNAL = 'SIGWINCH'

/** Longest wait for a shared process to carry out an order, in ms. The order still takes effect if it recovers later. */
const ORDER_MS = 30_000
const POLL_MS = 2
/** Interval at which a waiting command checks for a stall in the node's log, in ms. */
const STALL_POLL_MS = 500

type OrderedIncarnation = Omit<SharedIncarnationRecord, 'state'>

export function sendOrder(
  journal: LabJournal,
  { id, node, process }: OrderedIncarnation,
  action: LifecycleCommand,
): void {
  journal.write({ kind: 'order', to: process.name, node, life: id, action })
  signalProcess(process, ORDER_SIGNAL)
}

export const stuckHint = (lab: string, pid: number): string =>
  `"kill -KILL ${pid}" ends the shared process with all its nodes, and "putnext lab fault reset --lab ${lab}" starts them again`

/** @throws StackError `ERR_BUSY` if the node's log says that its process is stuck, which then obeys no order */
export function refuseStuck(directory: LabDirectory, { node, process }: OrderedIncarnation): void {
  const stall = loggedStall(directory, node)
  if (stall === null) return
  throw new StackError(
    'ERR_BUSY',
    `the shared process of ${directory.lab}/${node} takes no orders: ${stall}`,
    {
      hint: stuckHint(directory.lab, process.pid),
    },
  )
}

/** An order that has been sent. One of its two waits must follow. */
export class PendingOrder {
  private readonly directory: LabDirectory
  private readonly incarnation: OrderedIncarnation
  private readonly action: LifecycleCommand
  private readonly replies: JournalTail
  private readonly deadline = performance.now() + ORDER_MS
  private stallCheckAt = performance.now() + STALL_POLL_MS

  constructor(
    directory: LabDirectory,
    incarnation: OrderedIncarnation,
    action: Exclude<LifecycleCommand, 'start'>,
  ) {
    this.directory = directory
    this.incarnation = incarnation
    this.action = action
    this.replies = new JournalTail(directory.journal, 'end')
    using journal = new LabJournal(directory.journal)
    sendOrder(journal, incarnation, action)
  }

  /**
   * Waits until the order has taken effect, or the node has ended.
   * @returns false if `graceMs` have passed first
   * @throws StackError `ERR_TIMED_OUT`, `ERR_BUSY`
   */
  async wait(graceMs = Number.POSITIVE_INFINITY): Promise<boolean> {
    const end = performance.now() + graceMs
    try {
      for (; !this.isDone(); await delay(POLL_MS)) if (performance.now() >= end) return false
      return true
    } finally {
      this.replies.close()
    }
  }

  /** As {@link wait}, but blocks this thread. */
  block(): void {
    const sleeper = new Int32Array(new SharedArrayBuffer(4))
    try {
      while (!this.isDone()) Atomics.wait(sleeper, 0, 0, POLL_MS)
    } finally {
      this.replies.close()
    }
  }

  private isDone(): boolean {
    const { id, node, process } = this.incarnation
    const wanted: LifecycleState[] = ['ended']
    if (this.action === 'pause') wanted.push('paused')
    if (this.action === 'continue') wanted.push('running')
    const entries = this.replies.read()
    if (entries.some(one => one.kind === 'life' && one.life === id && wanted.includes(one.state))) return true
    if (!isAlive(process)) return true
    if (performance.now() >= this.stallCheckAt) {
      refuseStuck(this.directory, this.incarnation)
      this.stallCheckAt = performance.now() + STALL_POLL_MS
    }
    if (performance.now() < this.deadline) return false
    throw new StackError(
      'ERR_TIMED_OUT',
      `the shared process ${process.pid} has not confirmed "${this.action}" for ${this.directory.lab}/${node} within ${ORDER_MS / 1_000} s`,
      {
        hint: `it is overloaded or hangs, and obeys if it recovers; "kill -KILL ${process.pid}" ends it with all its nodes`,
      },
    )
  }
}
