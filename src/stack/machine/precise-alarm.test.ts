import { readdirSync, readlinkSync } from 'node:fs'
import { expect, it, onTestFinished, vi } from 'vitest'
import { instant } from '../base/time.ts'
import { Timer, Timers } from '../base/timers.ts'
import { missing, titleWithSkipReason } from '../host/testing/requirements.ts'
import { Deadline } from './deadline.ts'
import { HostMachine } from './host.ts'
import { PausableHost } from './pausable-host.ts'

const reason = missing('shim')

function isTimer(fd: string): boolean {
  try {
    return readlinkSync(`/proc/self/fd/${fd}`).includes('timerfd')
  } catch {
    return false
  }
}
const openTimers = (): number => readdirSync('/proc/self/fd').filter(isTimer).length

it.skipIf(reason !== '').each([() => new HostMachine(), () => new PausableHost(null)])(
  titleWithSkipReason(
    "a precise deadline needs none of Node's timers, and a descriptor only from its first use: %#",
    reason,
  ),
  async make => {
    const [machine, timers, before] = [make(), new Timers(() => {}), openTimers()]
    onTestFinished(machine.hold())
    const ring = vi.fn(() => {
      timers.expire(machine.clock.now())
      deadline.set()
    })
    const deadline: Deadline = new Deadline(machine, timers, ring)
    const sleep = (us: number): Promise<unknown> =>
      new Promise(resolve => {
        timers.arm(new Timer(resolve), instant(machine.clock.now() + us))
        deadline.set()
      })
    await sleep(200)
    expect(openTimers()).toBe(before)
    const coarse = vi.spyOn(machine, 'setAlarm')
    ring.mockClear()
    timers.precise = 1
    for (const us of [200, 0, 20_000]) await sleep(us)
    await new Promise(resolve => setTimeout(resolve, 5))
    expect([ring.mock.calls.length, coarse.mock.calls.length, openTimers()]).toEqual([3, 0, before + 1])
    deadline.close()
    expect(openTimers()).toBe(before)
  },
)
