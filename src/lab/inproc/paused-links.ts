/**
 * A link goes on sending while its sender is paused. The sender's `impair` cannot use its own timer then, so a timer of
 * the receiver runs it.
 */
import { type Instant, instant } from '../../stack/base/time.ts'
import { Timer } from '../../stack/base/timers.ts'
import type { Impair } from '../../stack/module/impair/impair.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { Stream } from '../../stack/streams/stream.ts'
import { impairsOn, peerQueueOf } from './in-flight.ts'

function lendTimer(impair: Impair, receiver: Runtime): void {
  const { clock } = impair.runtime
  const timer = new Timer(() => {
    if (impair.onArm !== follow || impair.closed) return
    // Incoming packets wait for the node.
    impair.out.expire(clock.now())
    follow()
  })
  const follow = (): void => {
    const at: Instant | null = impair.out.pollAt()
    if (at === null) return receiver.timers.cancel(timer)
    receiver.timers.arm(timer, instant(receiver.clock.now() + Math.max(0, at - clock.now())))
  }
  impair.onArm = follow
  follow()
}

/** Call it when the sender pauses or continues, and when the receiver starts again during the pause. */
export function setLinkPaused(sender: Stream, isPaused: boolean): void {
  const peer = peerQueueOf(sender)
  for (const impair of impairsOn(sender)) {
    impair.onArm = null
    if (isPaused && peer !== null) lendTimer(impair, peer.stream.runtime)
    else impair.arm()
  }
}
