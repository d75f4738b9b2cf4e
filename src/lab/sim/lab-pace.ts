/** Advances virtual time in step with real time. */
import { after, milliseconds } from '../../stack/base/time.ts'
import { HostMachine } from '../../stack/machine/host.ts'
import type { World } from './world.ts'

/** Interval between checks of the real clock, in ms. Also the longest work before other callbacks get a turn. */
const POLL_MS = 5
/** Maximum real time to catch up in one step, in ms. On a machine that is too slow, the virtual clock falls behind. */
const CATCH_UP_MS = 50
/** Virtual time that passes between two checks of the real clock, in ms. */
const SLICE_MS = 10
/** Steps between yields to the event loop, which also serves the lab's ports and its page. */
const STEPS_PER_TURN = 128

export interface PacedLab {
  readonly world: World
  /** Virtual seconds per real second. It may change during the run. */
  readonly pace: number | null
  runTo(ms: number): Promise<void>
}

/**
 * Advances in whole milliseconds, until `endMs` or until the signal aborts.
 * @param between - called between two steps, also while the pace is 0
 */
export async function keepPace(
  lab: PacedLab,
  endMs: number,
  signal: AbortSignal,
  between: () => Promise<void>,
): Promise<void> {
  const { world } = lab
  const host = new HostMachine(null)
  world.stepsPerTurn = STEPS_PER_TURN
  let dueMs = world.nowMs
  for (let before = host.clock.now(); !signal.aborted && dueMs < endMs;) {
    await new Promise<void>(resolve => void host.setAlarm(after(before, milliseconds(POLL_MS)), resolve))
    const now = host.clock.now()
    dueMs = Math.min(endMs, dueMs + Math.min(CATCH_UP_MS, (now - before) / 1_000) * (lab.pace ?? 0))
    before = now
    const toMs = Math.floor(dueMs)
    do await lab.runTo(Math.min(toMs, Math.floor(world.nowMs) + SLICE_MS))
    while (world.nowMs < toMs && host.clock.now() < after(now, milliseconds(POLL_MS)))
    if (world.nowMs < toMs) dueMs = world.nowMs
    await between()
  }
}
