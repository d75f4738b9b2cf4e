import { expect, it } from 'vitest'
import { Prng } from '../../stack/base/prng.ts'
import { defineStateMachine } from './definition.ts'
import { DUE_PER_ENTRY_MAX, SCHEDULED_BYTES_MAX, SCHEDULED_MAX } from './limits.ts'
import { Schedule, scheduler } from './schedule.ts'

const request = (afterMs: number) => ({ name: 'ring', argument: new Uint8Array(40).fill(afterMs), afterMs })

function drain(schedule: Schedule): number[] {
  const numbers: number[] = []
  while (schedule.size > 0) for (const { number } of schedule.due(1_000)) numbers.push(number)
  return numbers
}

it('gives commands by time and then by number, also from a snapshot that is read late', () => {
  const random = new Prng(1)
  const times = Array.from({ length: 3_000 }, () => random.below(256))
  const due = times.map((_, at) => at + 1).sort((one, other) => times[one - 1]! - times[other - 1]!)
  const [schedule, copy] = [new Schedule(), new Schedule()]
  schedule.addAll(0, times.map(request))
  const [{ hash }, { head, parts }] = [schedule, schedule.save()]
  expect(drain(schedule)).toEqual(due)
  expect([schedule.hash, schedule.bytes, schedule.names]).toEqual([0, 0, []])
  for (const part of parts) expect(copy.restore(head, part)).toBe(true)
  copy.lastNumber = head.lastNumber
  expect(copy.restore(head, Uint8Array.of(1))).toBe(false)
  expect(copy.hash).toBe(hash)
  expect(drain(copy)).toEqual(due)
})

it('holds the commands that are not allowed, also through a snapshot, and then gives them in order', () => {
  const [schedule, copy] = [new Schedule(), new Schedule()]
  schedule.addAll(0, [request(3), { ...request(2), name: 'other' }])
  schedule.allow(['other'])
  schedule.addAll(0, [request(1)])
  expect([...schedule.due(9)].map(({ number }) => number)).toEqual([2])
  expect([schedule.dueMs, schedule.heldNames]).toEqual([Number.POSITIVE_INFINITY, ['ring']])
  const { head, parts } = schedule.save()
  for (const part of parts) copy.restore(head, part)
  copy.lastNumber = head.lastNumber
  schedule.allow(['ring'])
  expect([copy.hash, drain(copy)]).toEqual([schedule.hash, [3, 1]])
  expect(drain(schedule)).toEqual([3, 1])
})

it('bounds the work of one entry, also if a command schedules itself', () => {
  const schedule = new Schedule()
  schedule.addAll(0, Array(DUE_PER_ENTRY_MAX + 1).fill(request(0)))
  expect([...schedule.due(0)]).toHaveLength(DUE_PER_ENTRY_MAX)
  expect(Array.from(schedule.due(0), () => schedule.addAll(0, [request(0)]))).toHaveLength(1)
})

it('has another hash for another time, name or argument', () => {
  const changes = [{}, { afterMs: 2 }, { name: 'rung' }, { argument: Uint8Array.of(1) }]
  expect(new Set(changes.map(change => new Schedule().addAll(0, [{ ...request(1), ...change }]))).size).toBe(
    4,
  )
})

it.each([
  [SCHEDULED_MAX - 1, 0],
  [0, SCHEDULED_BYTES_MAX - 1],
])('takes one more command beside %d with %d bytes, and refuses the next', (count, bytes) => {
  const machine = defineStateMachine({ name: 'bell', initial: () => ({}), commands: { ring() {} } })
  const schedule = scheduler(machine, count, bytes, [])
  schedule('ring', 1, { afterMs: 1 })
  expect(() => schedule('ring', 1, { afterMs: 1 })).toThrow('at most 4000000 commands')
})
