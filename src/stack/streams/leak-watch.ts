/**
 * Finds users' modules that neither pass on nor free messages. A module may keep messages, so one that does only gets a
 * warning. It fails if the stack runs out of memory because of it.
 */
import { StackError } from '../base/errors.ts'
import type { ModuleKeeper } from './keeper.ts'
import type { Arena } from './mblk/arena.ts'
import type { Mblk } from './mblk/mblk.ts'
import type { AnyQueue } from './module.ts'

type Runtime = AnyQueue['stream']['runtime']

export const LEAK_CHECK_EVERY_US = 2_000_000

/** Number of checks that must find more old messages than the one before, for a warning. */
const GROWTHS = 3

const REMEDY = 'Pass each message on with putnext, queue it with putq, or free it with freemsg'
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
  const memory = [...new Set([...blocks].map(({ dblk }) => dblk))]
  return arena.classes.some(
    size =>
      2 * size.blockBytes * memory.filter(one => one.sizeClass === size).length >= size.limit - size.base,
  )
}

/** Whether flow control explains why an instance holds messages. */
const isBlocked = (read: AnyQueue): boolean =>
  [read, read.other].some(q => q.forward.full || q.next?.forward.full)

/** @param stale - the messages that the instance already held at the last check */
function judge(runtime: Runtime, keeper: ModuleKeeper, stale: readonly Mblk[]): void {
  const { queue, staleMessages } = keeper
  // A delay line has given up its oldest messages since the last check.
  const oldest = stale.filter(({ heldChecks }) => heldChecks > 2)
  keeper.staleMessages = stale.length
  if (oldest.length < staleMessages) keeper.leakGrowths = 0
  if (oldest.length < staleMessages || stale.length === 0) return
  const text = `${stale.length} messages, and has neither passed on nor freed them for seconds`
  const remedy = stale[0]!.queued ? NO_SERVICE : REMEDY
  if (runtime.arena.isLow && exhausts(runtime.arena, oldest)) {
    const error = new StackError('ERR_MODULE_FAULT', `memory is full: the module holds ${text}. ${remedy}`)
    error.stack = `${error.name}: ${error.message}`
    queue.stream.moduleFault(queue, error)
  } else if (stale.length > staleMessages && !isBlocked(queue) && ++keeper.leakGrowths === GROWTHS) {
    if (keeper.hasLeakWarning) return
    keeper.hasLeakWarning = true
    runtime.event('warn', 'module.leak', `${keeper.holderName} holds ${text}. ${remedy}`)
  }
}

/** @returns whether any module of the stack holds a message */
export function findLeaks(runtime: Runtime): boolean {
  const held = new Map<ModuleKeeper, Mblk[]>()
  for (const mp of runtime.arena.keptMessages()) {
    const keeper = mp.keeper as ModuleKeeper
    if (keeper.queue.stream?.runtime !== runtime || keeper.queue.removed || !isIdle(mp)) continue
    if (!held.has(keeper)) held.set(keeper, [])
    if (++mp.heldChecks > 1) held.get(keeper)!.push(mp)
  }
  for (const [keeper, stale] of held) judge(runtime, keeper, stale)
  return held.size > 0
}
