/**
 * Finds users' modules that neither pass on nor free messages. A module may keep messages, so one that does only gets a
 * warning. It fails if the stack runs out of memory because of it.
 */

import { StackError } from '../base/errors.ts'
import type { Arena } from '../streams/mblk/arena.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { parentBlock } from '../streams/mblk/mblk.ts'
import type { AnyQueue } from '../streams/module.ts'
import { describeFailure, recordCodeDeviation } from './code-failure.ts'
import { moduleFault } from './faults.ts'
import type { ModuleSupervisor } from './module-supervisor.ts'

type Runtime = AnyQueue['stream']['runtime']

const CHECK_EVERY_US = 2_000_000

/** Number of checks that must find more old messages than the one before, for a warning. */
const GROWTHS = 3

const REMEDY = 'Pass each message on with putnext, queue it with putq, or free it with freemsg'
const AT_CLOSE = 'Their instances are closed: free in "close" all that the state holds'
const NO_SERVICE = 'It queues them with putq, but has no "service" procedure that takes them with getq'

/** Messages that wait for flow control, or that built-in code has taken, are no leak. */
function isIdle({ at, keeper, queued }: Mblk): boolean {
  const q = at as AnyQueue
  return at === keeper || (q.keeper === keeper && (!queued || q.service === null))
}

/** Whether these messages have at least half of all blocks of some size. */
function exhausts(arena: Arena, messages: readonly Mblk[]): boolean {
  const blocks = new Set<Mblk>(messages)
  for (const { cont } of blocks) if (cont?.live) blocks.add(cont)
  const memory = [...new Set([...blocks].map(({ dblk }) => parentBlock(dblk)))]
  return arena.classes.some(
    size =>
      2 * size.blockBytes * memory.filter(one => one.sizeClass === size).length >= size.limit - size.base,
  )
}

/** Whether flow control explains why an instance holds messages. */
const isBlocked = (read: AnyQueue): boolean =>
  [read, read.other].some(q => q.forward.full || q.next?.forward.full)

/** The history of one instance, or of all closed instances of one module. */
class Suspect {
  /** Number of messages that it had held for long, at the last check. */
  stale = 0
  /** Number of checks at which they had become more, since it last gave one up. */
  growths = 0
  isReported = false
}

export class LeakWatch {
  private checkAt = 0
  private readonly suspects = new WeakMap<object, Suspect>()

  check(runtime: Runtime, now: number): void {
    if (!runtime.leaks.isNeeded || now < this.checkAt) return
    this.checkAt = now + CHECK_EVERY_US
    const held = new Map<object, Mblk[]>()
    for (const mp of runtime.arena.keptMessages()) {
      const { queue } = mp.keeper as ModuleSupervisor
      if (queue.stream.runtime !== runtime || !isIdle(mp)) continue
      const holder = queue.removed ? queue.info : queue
      const stale = held.getOrInsertComputed(holder, () => [])
      if (++mp.heldChecks > 1) stale.push(mp)
    }
    runtime.leaks.isNeeded = held.size > 0
    for (const [holder, stale] of held) {
      const suspect = this.suspects.getOrInsertComputed(holder, () => new Suspect())
      checkSuspect(runtime, suspect, stale)
    }
  }
}

/** @param stale - the messages that the suspect already held at the last check */
function checkSuspect(runtime: Runtime, suspect: Suspect, stale: readonly Mblk[]): void {
  const before = suspect.stale
  suspect.stale = stale.length
  // A delay line has given up its oldest messages since the last check.
  const oldest = stale.filter(({ heldChecks }) => heldChecks > 2)
  if (oldest.length < before) suspect.growths = 0
  if (oldest.length < before || stale.length === 0) return
  const { queue, holderName } = stale.at(-1)!.keeper as ModuleSupervisor
  const remedy = queue.removed ? AT_CLOSE : stale[0]!.queued ? NO_SERVICE : REMEDY
  const text = `holds ${stale.length} messages, and has neither passed on nor freed them for seconds. ${remedy}`
  if (runtime.arena.isLow && exhausts(runtime.arena, oldest)) {
    const error = new StackError('ERR_MODULE_FAULT', `memory is full: the module ${text}`)
    error.stack = `${error.name}: ${error.message}`
    if (!queue.removed) return moduleFault(queue, error)
    recordCodeDeviation(runtime, describeFailure(queue, error))
    runtime.event('error', 'module.leak', `memory is full, so Putnext frees them: ${queue.info.name} ${text}`)
    for (const mp of oldest) runtime.arena.salvage(mp)
  } else if (stale.length > before && (queue.removed || !isBlocked(queue)) && ++suspect.growths >= GROWTHS) {
    if (!suspect.isReported)
      runtime.event('warn', 'module.leak', `${queue.removed ? queue.info.name : holderName} ${text}`)
    suspect.isReported = true
  }
}
