import { expect, it } from 'vitest'
import { Prng } from '../../../../stack/base/prng.ts'
import { ManualClock, milliseconds } from '../../../../stack/base/time.ts'
import { Timers } from '../../../../stack/base/timers.ts'
import type { Runtime } from '../../../../stack/streams/runtime.ts'
import type { Report } from '../protocol/messages.ts'
import type { Assignments } from './assignments.ts'
import type { NodeRecords } from './node-records.ts'
import { NodeTable } from './node-table.ts'

it('answers the next nodes once the stack has sent the former replies, or has stayed busy for 64 turns', () => {
  const [clock, timers, scheduler] = [new ManualClock(0), new Timers(() => {}), { idle: true }]
  const runtime = { clock, timers, scheduler, random: new Prng(1), wallMs: () => 0 } as unknown as Runtime
  const counters = { reports: 0, assignments: 0 }
  const table = new NodeTable(runtime, { update: () => {} } as unknown as NodeRecords, 500, counters)
  const assignment = { id: 'old' }
  table.assignments = { forNode: () => ({ assignment, reply: {} }) } as unknown as Assignments
  const call = { signal: new AbortController().signal, stepAside: () => {} }
  for (let n = 0; n < 500; n++) void table.follow({ name: `n${n}`, own: {}, seen: 'old' } as Report, [], call)
  function answeredAfter(turns: number): number {
    for (let left = turns; left > 0; left--) {
      clock.advance(milliseconds(1))
      timers.expire(clock.now())
    }
    return counters.assignments
  }
  assignment.id = 'new'
  table.reassign()
  expect(answeredAfter(1)).toBe(128)
  scheduler.idle = false
  expect(answeredAfter(64)).toBe(128)
  expect(answeredAfter(2)).toBe(256)
  scheduler.idle = true
  expect(answeredAfter(2)).toBe(500)
})
