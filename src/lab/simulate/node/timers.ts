/**
 * Timers of incarnations are alarms of their machines. They are taken at their class, which includes those inside Node.
 */
import { AsyncResource } from 'node:async_hooks'
import timers, { clearTimeout } from 'node:timers'
import { instant } from '../../../stack/base/time.ts'
import type { Timer } from '../../../stack/base/timers.ts'
import { currentIncarnation, type ProgramIncarnation, perIncarnation } from '../incarnation.ts'
import { interceptTimers, nodeTimer, ON_IMMEDIATE, type TimerBackend } from '../internals.ts'
import type { Patches, Untyped } from '../patches.ts'

const pendingOf = perIncarnation(incarnation => {
  const pending = new Set<NodeJS.Timeout>()
  incarnation.onEnd(() => pending.forEach(clearTimeout))
  incarnation.waits.push(() =>
    [...pending].filter(one => one.hasRef()).map(one => `a timer of ${nodeTimer.ms(one)} ms`),
  )
  return pending
})

/** Node links a timer into its own lists after arming it. A microtask takes it out before it can fire there. */
const linked: VirtualTimer[] = []

function unlinkAll(): void {
  for (const { incarnation, timer } of linked.splice(0)) {
    if (incarnation.isDead) clearTimeout(timer)
    else nodeTimer.unlink(timer)
  }
}

class VirtualTimer implements TimerBackend {
  readonly incarnation: ProgramIncarnation
  readonly timer: NodeJS.Timeout
  private readonly scope = new AsyncResource('Timeout')
  private alarm: Timer | null = null

  constructor(incarnation: ProgramIncarnation, timer: NodeJS.Timeout) {
    this.incarnation = incarnation
    this.timer = timer
  }

  arm(): void {
    const { incarnation, scope } = this
    const { machine } = incarnation
    if (linked.push(this) === 1) void Promise.resolve().then(unlinkAll)
    if (incarnation.isDead) return
    if (this.alarm) machine.cancelAlarm(this.alarm)
    else pendingOf(incarnation).add(this.timer)
    // A turn for each timer lets ticks and promises run between two that are due together.
    const alarm: Timer = machine.setAlarm(
      instant(machine.clock.now() + nodeTimer.ms(this.timer) * 1_000),
      () =>
        machine.nextTurn(() => scope.runInAsyncScope(() => incarnation.guard(() => this.fire(alarm))), null),
    )
    this.alarm = alarm
  }

  cancel(): void {
    if (this.alarm) this.incarnation.machine.cancelAlarm(this.alarm)
    this.alarm = null
    pendingOf(this.incarnation).delete(this.timer)
  }

  private fire(alarm: Timer): void {
    if (alarm !== this.alarm) return
    try {
      nodeTimer.call(this.timer)
    } finally {
      if (alarm === this.alarm) nodeTimer.repeatOrEnd(this.timer)
    }
  }
}

/** Node cannot clear an immediate that a pause has deferred. */
const cleared = new WeakSet<object>()

/** Immediates take no time, so they stay Node's own. */
export function guardImmediate(incarnation: ProgramIncarnation, immediate: Untyped): void {
  const callback = immediate[ON_IMMEDIATE]
  immediate[ON_IMMEDIATE] = (...args: unknown[]) =>
    incarnation.guard(() => cleared.has(immediate) || callback.apply(immediate, args))
}

export function patchTimers(patches: Patches): void {
  interceptTimers(patches, timer => {
    const incarnation = currentIncarnation()
    return incarnation && new VirtualTimer(incarnation, timer)
  })
  for (const target of [globalThis, timers])
    patches.swap(target, 'clearImmediate', (_, [immediate], original) => {
      cleared.add(Object(immediate))
      original(immediate)
    })
}
