import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { FAILURES_MAX, ModuleFailures } from '../streams/health/failures.ts'
import { makeLinkInfo, readLinkInfo } from '../streams/link-info.ts'
import { M_DATA } from '../streams/mblk/types.ts'
import type { AnyModule, FaultPolicy } from '../streams/module.ts'
import { putnext } from '../streams/putnext.ts'
import { Stream } from '../streams/stream.ts'
import { dismissFailures, failedInstancesOn, undoInsert } from './failed-instances.ts'
import { moduleFault } from './faults.ts'
import { openedWith } from './instance.ts'
import { openSuccessor, takeOver } from './replace.ts'
import { numberedPacket } from './testing/packets.ts'
import { makeRig, type Probe } from './testing/probe.ts'
import { makeTestRuntime, type TestRuntime } from './testing/runtime.ts'

let test: TestRuntime
let stream: Stream
let top: Probe
let bottom: Probe

beforeEach(() => {
  test = makeTestRuntime()
  const rig = makeRig(test)
  const probe = rig.stream.instances()[0]!.queue.info
  ;({ top, bottom } = rig)
  rig.stream.close()
  stream = Stream.open(test.runtime, rig.stream.driver, { name: 'link' })
  stream.push(probe)
})
afterEach(() => test.finish())

const plain = { hiwat: 1, lowat: 0, open: () => null, close() {}, read: { put: putnext } }
const fixed: AnyModule = { ...plain, name: 'wall', write: { put: putnext } }

function fail(own?: FaultPolicy, entry?: FaultPolicy, name = 'wall'): void {
  const put = (): never => {
    throw new Error('a bug')
  }
  stream.insert(
    { ...plain, name, ...(own && { onFault: own }), write: { put } },
    undefined,
    stream.find('probe'),
    entry,
  )
  top.send(numberedPacket(test.arena, 0))
  test.settle()
  top.discard()
}

/** @returns the packets that pass, of one in each direction */
function passing(): number {
  for (const probe of [top, bottom]) probe.send(numberedPacket(test.arena, 1))
  const count = [...top.got, ...bottom.got].filter(({ type }) => type === M_DATA).length
  top.discard()
  bottom.discard()
  return count
}

const replaceWith = (info: AnyModule): void => stream.insert(info, undefined, stream.find('probe'))

it('keeps a failure in the verdict after the module is replaced, and adds a fault of close', () => {
  fail()
  const close = (): never => {
    throw new Error('a second\n  bug')
  }
  replaceWith({ ...fixed, close })
  expect(test.runtime.failures.list()).toEqual([])
  const found = (count: number, reason: string) => {
    const text = new RegExp(`^of the module wall on link at /.*failed-instances.test.ts:\\d+: ${reason}$`)
    return [{ kind: 'code', place: 'link/wall', count, text: expect.stringMatching(text) }]
  }
  expect(test.runtime.deviations.read().deviations).toMatchObject(found(1, 'a bug'))
  stream.close()
  expect(test.runtime.deviations.read().deviations).toMatchObject(found(2, 'a second bug'))
})

it.each<[FaultPolicy | undefined, FaultPolicy | undefined, number]>([
  [undefined, undefined, 0],
  ['remove', undefined, 2],
  [undefined, 'remove', 2],
  ['stop', undefined, 0],
  ['remove', 'stop', 0],
  ['stop', 'remove', 2],
])("with the module's onFault %s and its entry's %s, %i packets pass afterwards", (own, entry, count) => {
  fail(own, entry)
  expect(passing()).toBe(count)
  expect(test.runtime.failures.list()).toEqual([
    {
      module: 'wall',
      stream: 'link',
      reason: 'a bug',
      place: expect.stringMatching(/failed-instances\.test\.ts:\d+$/),
      isStopped: count === 0,
      count: 1,
    },
  ])
})

it('refuses an onFault that does not exist', () => {
  expect(() => stream.push({ ...fixed, onFault: 'close' as never })).toThrow(
    'wall: onFault must be "remove" or "stop", not close',
  )
})

describe('a stopped link', () => {
  beforeEach(() => fail(undefined, 'stop'))

  it('reports that it is down, and counts what it drops', () => {
    bottom.send(makeLinkInfo(test.arena, { mtu: 1500, capabilities: 0, up: true })!)
    expect(top.got.map(readLinkInfo)).toEqual([{ mtu: 1500, capabilities: 0, up: false }])
    passing()
    const { info, state } = stream.find('wall')
    expect(info.counters!(state)).toEqual({ 'dropped-module-fault': 2 })
  })

  it.each<[string, () => unknown, string[]]>([
    ['its module is pushed again', () => replaceWith(fixed), ['probe', 'wall']],
    [
      'its module is reloaded',
      () => failedInstancesOn(stream).map(old => takeOver(old, openSuccessor(old, fixed))),
      ['probe', 'wall'],
    ],
    ['its module is removed', () => stream.remove(stream.find('wall')), ['probe']],
    ['the failure is dismissed', () => dismissFailures(test.runtime, () => true), ['probe']],
  ])('opens when %s', (_, change, modules) => {
    change()
    expect([passing(), stream.modules, test.runtime.failures.list(), failedInstancesOn(stream)]).toEqual([
      2,
      modules,
      [],
      [],
    ])
  })

  it('stays stopped if the new version fails too', () => {
    fail()
    expect([passing(), stream.modules]).toEqual([0, ['probe', 'wall']])
  })

  it('stays stopped if a push of the module is undone', () => {
    replaceWith(fixed)
    undoInsert(stream.find('wall'))
    expect(passing()).toBe(0)
    expect(test.runtime.failures.list()).toMatchObject([{ reason: 'a bug', isStopped: true }])
  })

  it('stays stopped however many other modules fail', () => {
    for (let i = 0; i < FAILURES_MAX + 1; i++) fail('remove', undefined, `other-${i}`)
    expect(passing()).toBe(0)
    expect(test.runtime.failures.list()).toHaveLength(FAILURES_MAX)
    expect(dismissFailures(test.runtime, ({ module }) => module === 'wall')).toHaveLength(1)
    expect(passing()).toBe(2)
  })

  it('is forgotten with its stream', () => {
    stream.close()
    expect(test.runtime.failures.list()).toEqual([])
  })
})

it('counts the failures of a module in one place together', () => {
  const failures = new ModuleFailures()
  for (const reason of ['first', 'second'])
    failures.note({ module: 'm', stream: 'tcp', reason, place: null, isStopped: false })
  expect(failures.list()).toMatchObject([{ reason: 'second', count: 2 }])
})

describe('a module that is pushed in place of a failed one', () => {
  it('replaces only the instance with its options', () => {
    for (const port of [22, 23]) stream.push(fixed, { port }, 'stop')
    for (const { queue } of stream.instances().slice(0, 2)) moduleFault(queue, new Error('a bug'))
    stream.push(fixed, { port: 23 })
    expect(failedInstancesOn(stream).map(openedWith)).toEqual([{ port: 22 }])
    expect(test.runtime.failures.list()).toMatchObject([{ module: 'wall', isStopped: true }])
  })
})

it.each(['onfault', 'on_fault', 'onFailure', 'onError'])('refuses the misspelt setting %s', key => {
  expect(() => stream.push({ ...fixed, [key]: 'stop' })).toThrow(
    `there is no setting "${key}"; write onFault`,
  )
})
