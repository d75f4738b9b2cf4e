import { beforeEach, expect, test } from 'vitest'
import type { AnyQueue } from './module.ts'
import { type RunLevel, Scheduler } from './scheduler.ts'

/** Whether the stack was asked to run since the last answer; once or twice is the same to it. */
let asked = false
let scheduler: Scheduler
/** As the loop of a node does: it is asked again when the events are told. */
const wake = (): void => {
  if (!scheduler.gathersAnswers) asked = true
}
const queue = (): AnyQueue =>
  ({
    level: scheduler.modules,
    runNext: null,
    deferredFirst: null,
    keeper: null,
    service: null,
  }) as unknown as AnyQueue

beforeEach(() => {
  asked = false
  scheduler = new Scheduler(wake)
})

/** @returns whether the answer leaves now */
function answer(): boolean {
  asked = false
  scheduler.beginEvent()
  scheduler.enable(queue())
  scheduler.endEvent()
  return asked
}

test('the answers to events in a row leave together, behind the last', () => {
  scheduler.programEvents = 3
  expect([answer(), answer(), answer()]).toEqual([false, false, true])
})

test('they leave behind every 32nd event, however many follow', () => {
  scheduler.programEvents = 70
  const leaving = Array.from({ length: 70 }, answer).flatMap((leaves, i) => (leaves ? [i + 1] : []))
  expect(leaving).toEqual([32, 64, 70])
})

test('an answer does not wait for an event whose end nobody tells', () => {
  scheduler.programEvents = 2
  expect(answer()).toBe(false)
  scheduler.eventDue()
  expect(asked).toBe(true)
})

test('what is sent outside of an event leaves at once', () => {
  scheduler.programEvents = 1
  scheduler.enable(queue())
  expect(asked).toBe(true)
})

/** Enables a queue whose service procedure logs its name, and then does `more`. */
function enable(log: string[], name: string, level: RunLevel, more = (): void => {}): void {
  const service = (): void => {
    log.push(name)
    more()
  }
  scheduler.enable({ ...queue(), level, service } as unknown as AnyQueue)
}

test('modules run before flushes, and flushes before devices, whenever they were enabled', () => {
  const { modules, flushes, devices } = scheduler
  const log: string[] = []
  enable(log, 'device', devices)
  enable(log, 'flush', flushes, () => enable(log, 'link module', modules))
  enable(log, 'first', modules, () => enable(log, 'third', modules))
  enable(log, 'second', modules)
  scheduler.run()
  expect(log).toEqual(['first', 'second', 'third', 'flush', 'link module', 'device'])
})

test.each(['modules', 'flushes'] as const)('endless work among the %s does not starve a device', level => {
  const log: string[] = []
  const endless = (): void => enable(log, 'endless', scheduler[level], endless)
  enable(log, 'device', scheduler.devices)
  endless()
  scheduler.run(20)
  expect(log.indexOf('device')).toBe(8)
})
