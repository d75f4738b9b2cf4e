import { describe, expect, it } from 'vitest'
import { World } from '../../entry/sim.ts'
import { after, seconds } from '../../stack/base/time.ts'
import { Timer } from '../../stack/base/timers.ts'
import { createTimers } from '../../stack/machine/deadline.ts'

/** What a program on a machine notes every second of its clock. */
function ticking(world: World): number[] {
  const machine = world.machine('n1')
  const timers = createTimers(machine)
  const noted: number[] = []
  const timer = new Timer(() => {
    noted.push(world.nowMs)
    timers.arm(timer, after(machine.clock.now(), seconds(1)))
  })
  timers.arm(timer, after(machine.clock.now(), seconds(1)))
  return noted
}

describe('sim/machine', () => {
  it('a clock that is too fast comes early, from the moment on at which it became so', async () => {
    const world = new World()
    const machine = world.machine('n1')
    const noted = ticking(world)
    await world.run(1_500)
    machine.clockSpeed = 2
    await world.run(1_500)
    machine.clockSpeed = 0.5
    await world.run(3_000)
    expect(noted).toEqual([1_000, 1_750, 2_250, 2_750, 4_000, 6_000])
    expect(machine.clock.now()).toBe(world.machine('n2').clock.now())
  })

  it('a machine that is paused does nothing, and then what was due; its clock went on', async () => {
    const world = new World()
    const machine = world.machine('n1')
    const noted = ticking(world)
    await world.run(1_500)
    machine.isPaused = true
    machine.soon(() => noted.push(-1), null)
    await world.run(3_000)
    expect(noted).toEqual([1_000])
    const wallMs = machine.wallMs()
    machine.isPaused = false
    await world.run(1_200)
    expect(noted).toEqual([1_000, -1, 4_500, 5_500])
    expect(machine.wallMs()).toBe(wallMs + 1_200)
  })
})
