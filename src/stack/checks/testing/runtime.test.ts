import { expect, it } from 'vitest'
import { after, milliseconds } from '../../base/time.ts'
import { Timer } from '../../base/timers.ts'
import type { Mblk } from '../../streams/mblk/mblk.ts'
import type { ModuleInfo } from '../../streams/module.ts'
import { putnext } from '../../streams/putnext.ts'
import { getq, putq, type Queue } from '../../streams/queue.ts'
import { numberedPacket } from './packets.ts'
import { insertBetween, makeRig } from './probe.ts'
import { makeTestRuntime } from './runtime.ts'

/** Holds each packet back for 10 ms from the time when its service procedure runs. */
const slow: ModuleInfo = {
  name: 'slow',
  hiwat: 1_000,
  lowat: 100,
  open: () => null,
  close: () => {},
  read: { put: putnext },
  write: {
    put: putq,
    service: (q: Queue) => {
      const { clock, timers } = q.stream.runtime
      const later = (mp: Mblk): void =>
        timers.arm(new Timer(() => putnext(q, mp)), after(clock.now(), milliseconds(10)))
      for (let mp = getq(q); mp !== null; mp = getq(q)) later(mp)
    },
  },
}

it('advance: what was sent before is worked off before time passes', () => {
  const runtime = makeTestRuntime()
  const rig = makeRig(runtime)
  insertBetween(rig, slow, undefined)
  rig.top.send(numberedPacket(runtime.arena, 1))
  runtime.advance(milliseconds(9))
  expect(rig.bottom.got).toHaveLength(0)
  runtime.advance(milliseconds(1))
  expect(rig.bottom.got).toHaveLength(1)
  runtime.finish()
})

it.each(['20ms', '20', undefined, Number.NaN, Number.POSITIVE_INFINITY])('advance refuses %j', delay => {
  const test = makeTestRuntime()
  expect(() => test.advance(delay as never)).toThrow(
    expect.objectContaining({ code: 'ERR_BAD_ARGUMENT', hint: expect.stringContaining('milliseconds(20)') }),
  )
  expect(test.clock.now()).toBe(0)
})

it.each(['20ms', '20', undefined, Number.NaN])('the clock alone refuses %j too', delay => {
  const { clock } = makeTestRuntime()
  expect(() => clock.advance(delay as never)).toThrow('is not a time')
  expect(clock.now()).toBe(0)
})
