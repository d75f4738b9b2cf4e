/** A user's module may import its own installed copy of Putnext, of this release or an earlier one. */
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest'
import { buildMessage, type Packet } from '../packet/index.ts'
import type { AnyModule } from '../streams/module.ts'
import { putnext } from '../streams/putnext.ts'
import { failedInstancesOn } from './failed-instances.ts'
import { insertBetween, makeRig, type Rig } from './testing/probe.ts'
import { makeTestRuntime } from './testing/runtime.ts'

const PACKET = { source: '10.0.0.1', destination: '10.0.0.2', udp: { destinationPort: 7 } }

const pass: AnyModule = {
  name: 'mine',
  hiwat: 1_000,
  lowat: 100,
  open: () => null,
  close: () => {},
  read: { put: putnext },
  write: { put: putnext },
}

let rig: Rig
beforeEach(() => {
  vi.resetModules()
  rig = makeRig(makeTestRuntime())
  onTestFinished(rig.test.finish)
})

const failures = (): string[] => rig.test.runtime.failures.list().map(one => `${one.module}: ${one.reason}`)

it('lets a new version replace a packet module that has misused a packet outside its hook', async () => {
  const { definePacketModule } = await import('../packet/index.ts')
  const kept: Packet[] = []
  const q = insertBetween(rig, definePacketModule({ name: 'mine', up: packet => kept.push(packet) }))
  rig.bottom.send(buildMessage(rig.test.arena, PACKET))
  rig.top.discard()
  expect(() => kept[0]!.drop('late')).toThrow('was used after')
  expect(failures()).toEqual([expect.stringMatching(/^mine: .*hold/)])
  expect(failedInstancesOn(rig.stream)).toEqual([q])
  insertBetween(rig, pass)
  expect([failedInstancesOn(rig.stream), rig.stream.modules]).toEqual([[], ['probe', 'mine']])
})

it('takes a failure as the copy of 0.7.0 reports it', () => {
  const q = insertBetween(rig, pass)
  q.stream.moduleFault(q, new Error('a bug'))
  expect(failures()).toEqual(['mine: a bug'])
})

it('accepts a module that is derived from a built-in one of 0.7.0', () => {
  const derived = { ...pass, [Symbol.for('putnext.builtInCode')]: true, version: 2 }
  expect(insertBetween(rig, derived).info).toBe(derived)
})
