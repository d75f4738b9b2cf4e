import { expect, it, onTestFinished } from 'vitest'
import { definePacketModule } from '../packet/index.ts'
import type { AnyModule } from '../streams/module.ts'
import { insertBetween, makeRig } from '../streams/testing/probe.ts'
import { makeTestRuntime } from '../streams/testing/runtime.ts'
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
