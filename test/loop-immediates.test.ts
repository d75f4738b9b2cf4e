import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { NodeLoop } from '../src/node/loop/loop.ts'
import { ManualClock } from '../src/stack/base/time.ts'
import { POLL_READABLE } from '../src/stack/host/shim.ts'
import { HostMachine } from '../src/stack/machine/host.ts'
import { allocb } from '../src/stack/streams/mblk/alloc.ts'
import { Arena } from '../src/stack/streams/mblk/arena.ts'
import { Stream } from '../src/stack/streams/stream.ts'
import { FakeTun } from './support/driver/fake-tun.ts'

describe('the immediates of a node with a device', () => {
  const immediates: (() => void)[] = []
  let ticks = 0
  let device: FakeTun
  let loop: NodeLoop
  let link: Stream
  /** One pass of the event loop. */
  const pass = (): void => {
    for (const immediate of immediates.splice(0)) immediate()
  }

  beforeEach(() => {
    const arena = new Arena({ sizeBytes: 16 * 1024 * 1024 })
    device = new FakeTun(arena)
    const machine = Object.assign(new HostMachine(null), {
      clock: new ManualClock(),
      shim: { ...device.host.shim, bindArena: () => 0, releaseArena: () => 0, portRef: () => 0 },
      soon: <T>(callback: (of: T) => void, of: T) => {
        ticks++
        callback(of)
      },
      nextTurn: <T>(callback: (of: T) => void, of: T) => immediates.push(() => callback(of)),
    })
    loop = new NodeLoop({ machine, arena, spinUs: 0 })
    link = Stream.open(loop.runtime, 'tun', { options: { name: 'tun0' } })
    loop.run()
    while (immediates.length > 0) pass()
  })
  afterEach(() => {
    link.close()
    loop.close()
  })

  it('a ready device needs none, so its event can be delivered directly', () => {
    device.ready(0, POLL_READABLE)
    expect(immediates).toEqual([])
  })

  it.each([false, true])('the answer to such an event leaves without a tick (it throws: %s)', throws => {
    const { scheduler, arena } = loop.runtime
    const step = (): void => {
      const mp = allocb(arena, 40)!
      mp.wptr += 40
      link.putmsg(mp)
      if (throws) throw new Error('from the program')
    }
    const ready = (): void => device.ready(0, POLL_READABLE)
    scheduler.event = { step }
    ticks = 0
    if (throws) expect(ready).toThrow('from the program')
    else ready()
    expect([device.written.length, ticks, immediates.length]).toEqual([1, 0, 0])
  })

  it('a ready device starts no turn on a paused machine', () => {
    const { runs } = loop.runtime.scheduler
    Object.assign(loop.machine, { isPaused: true })
    device.ready(0, POLL_READABLE)
    Object.assign(loop.machine, { isPaused: false })
    expect(loop.runtime.scheduler.runs).toBe(runs)
  })

  it('a write just before the pending one runs gets another, in the next pass', () => {
    immediates.push(() => loop.wake())
    loop.wake()
    pass()
    expect(immediates).toHaveLength(1)
    pass()
    expect(immediates).toEqual([])
  })
})
