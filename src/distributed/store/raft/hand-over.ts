/** Transfers leadership before a leader shuts down, so that the others need not wait for an election timeout. */
import { delay } from '../../../stack/base/delay.ts'
import { after, type Clock, milliseconds } from '../../../stack/base/time.ts'
import type { Timers } from '../../../stack/base/timers.ts'
import type { MemberLog } from './member-log.ts'

const TIMEOUT_MS = 500
const POLL_MS = 1

/** Resolves when another member leads, when no member can take over, or on timeout. */
export async function handOver(
  log: Pick<MemberLog, 'core' | 'transferTo'>,
  { clock, timers }: { readonly clock: Clock; readonly timers: Timers },
): Promise<void> {
  const { core } = log
  const until = after(clock.now(), milliseconds(TIMEOUT_MS))
  let next: bigint | undefined
  // Stay until the next leader is elected: the others may need this member's vote.
  while (core.role === 'leader' || (next !== undefined && core.leader === null)) {
    const now = clock.now()
    if (now >= until) return
    if (core.role === 'leader') {
      const ready = core.successors(now)
      if (ready.length === 0) return
      if (next === undefined || !ready.includes(next)) {
        next = ready[0]!
        log.transferTo(next)
      }
    }
    await delay({ clock, timers }, POLL_MS)
  }
}
