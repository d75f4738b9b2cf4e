import { expect, it } from 'vitest'
import { seconds } from '../../base/time.ts'
import { makeTestRuntime } from '../../checks/testing/runtime.ts'
import { allocb, freemsg } from '../mblk/alloc.ts'
import type { Mblk } from '../mblk/mblk.ts'
import { builtIn, type DriverInfo, type ModuleInfo } from '../module.ts'
import { putnext } from '../putnext.ts'
import { Stream } from '../stream.ts'

const sink: DriverInfo<object> = {
  name: 'sink',
  driver: true,
  hiwat: 65_536,
  lowat: 1_024,
  open: () => ({}),
  close: () => {},
  read: { put: putnext },
  write: { put: (_q, mp) => freemsg(mp) },
}

it('memory that stays full is told once a minute, with the module that holds it', () => {
  const kept: Mblk[] = []
  const leaky: ModuleInfo<object> = builtIn({
    name: 'leaky',
    hiwat: 65_536,
    lowat: 1_024,
    open: () => ({}),
    close: () => {},
    read: { put: putnext },
    write: { put: (_q, mp) => void kept.push(mp) },
  })
  const t = makeTestRuntime()
  const reported = (): string[] =>
    t.events.filter(({ name }) => name === 'memory.full').map(({ text }) => text)
  const wait = (count: number): void => {
    for (let i = 0; i < count; i++) t.advance(seconds(1))
  }
  const stream = Stream.open(t.runtime, sink, { name: 'eth0' })
  stream.push(leaky)
  while (t.arena.fullness < 90) {
    stream.putmsg(allocb(t.arena, 1_500)!)
    t.settle()
  }
  wait(3)
  expect(reported()).toEqual([])
  wait(10)
  expect(reported()).toEqual([expect.stringContaining('eth0/leaky.write holds 100 %')])
  wait(40)
  expect(reported()).toHaveLength(1)
  wait(30)
  expect(reported()).toHaveLength(2)
  for (const mp of kept) freemsg(mp)
  t.finish()
})
