import { expect, it, onTestFinished } from 'vitest'
import { insertBetween, makeRig } from '../checks/testing/probe.ts'
import { makeTestRuntime } from '../checks/testing/runtime.ts'
import { definePacketModule } from '../packet/index.ts'
import type { AnyModule } from '../streams/module.ts'
import { defineConnectionModule } from './connection.ts'

const GUESSED = {
  name: 'mine',
  open() {
    return this.helper()
  },
  close() {},
  helper: () => ({}),
  start: 0,
}

it.each([
  ['packet', definePacketModule(GUESSED)],
  ['connection', defineConnectionModule(GUESSED)],
])('a %s module gets one warning for a hook that is never called, and none for a helper', (_, module) => {
  const test = makeTestRuntime()
  onTestFinished(test.finish)
  for (const rig of [makeRig(test), makeRig(test)]) insertBetween(rig, module as AnyModule, undefined)
  expect(test.events.map(({ text }) => text)).toEqual([
    expect.stringContaining('mine: Putnext never calls "close"'),
  ])
})
