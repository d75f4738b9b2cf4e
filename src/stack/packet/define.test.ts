import { expect, it, onTestFinished } from 'vitest'
import { seconds } from '../base/time.ts'
import { insertBetween, makeRig } from '../checks/testing/probe.ts'
import { makeTestRuntime } from '../checks/testing/runtime.ts'
import { CTL_LINK_QUERY, controlCode, LINK_FRAMES, makeLinkInfo, readLinkInfo } from '../streams/link-info.ts'
import type { AnyModule } from '../streams/module.ts'
import { buildMessage, definePacketModule, Packet } from './index.ts'

const UDP = { source: '10.0.0.1', destination: '10.0.0.2', udp: {} }
const block: AnyModule = definePacketModule({
  name: 'block',
  open: options => ({
    port: options.integer('port', 1, 99),
    room: options.integer('room', 0, 99, 8),
    key: options.value('key'),
  }),
  overhead: ({ room }) => room,
  up: (packet, { port }) => packet.destinationPort === port && packet.drop('blocked'),
})

function rigOf(module: AnyModule, options?: unknown) {
  const test = makeTestRuntime()
  onTestFinished(test.finish)
  const rig = makeRig(test)
  return { ...rig, arena: test.arena, q: insertBetween(rig, module, options) }
}

it('narrows the link, reads frames if it has them, and keeps that and its counters in a new version', () => {
  const { arena, top, bottom, q } = rigOf(block, { port: 7 })
  bottom.send(makeLinkInfo(arena, { mtu: 1500, capabilities: LINK_FRAMES, up: true })!)
  bottom.send(buildMessage(arena, { ...UDP, ethernet: {} }))
  q.state = block.open(q, { port: 7 }, block.handOver!(q))
  bottom.send(buildMessage(arena, { ...UDP, ethernet: {} }))
  expect(top.got.map(mp => readLinkInfo(mp)!.mtu)).toEqual([1492])
  expect(block.counters!(q.state)).toEqual({ up: 2, down: 0, blocked: 2 })
})

it('changes only the options that are set, refuses wrong ones, and shows no unchecked value', () => {
  const { bottom, q } = rigOf(block, { port: 7, key: 'secret' })
  block.configure!(q, { room: 20 })
  expect(bottom.got.map(controlCode)).toEqual([CTL_LINK_QUERY])
  expect(() => block.configure!(q, { prot: 8 })).toThrow('block: unknown option "prot"; did you mean "port"?')
  expect(() => block.configure!(q, { port: 100 })).toThrow('"port" must be a whole number from 1 to 99')
  expect(block.describe!(q.state)).toEqual({ port: 7, room: 20 })
})

it.each([false, true])('leaks nothing if a function throws after a change (split: %s)', split => {
  const failing = definePacketModule({
    name: 'failing',
    split,
    down(packet) {
      packet.setHopLimit(1)
      throw new Error('planted')
    },
  })
  const { arena, top, test } = rigOf(failing)
  top.send(buildMessage(arena, { ...UDP, payload: 9, gsoSize: 3 }, [5]))
  test.settle()
  expect(test.runtime.counters['module-faults']).toBe(1)
})

it.each<[object, string]>([
  [{ Up() {} }, 'wall: there is no hook "Up"; write up'],
  [{ *down() {} }, 'wall: "down" is a generator'],
  [{ upp() {} }, 'never calls "upp"; did you mean "up"?'],
  [{ filter() {} }, 'never calls "filter"'],
  [{ down() {}, inbound() {}, _helper() {} }, 'never calls "inbound"'],
])('refuses a hook that would never run: %o', (hooks, text) => {
  expect(() => definePacketModule({ name: 'wall', ...hooks })).toThrow(text)
})

it.each<[object, string]>([
  [{ down: (packet: Packet) => packet.take() }, 'has called packet.take() and kept the message'],
])('warns once of %o', (hooks, text) => {
  const { arena, top, test } = rigOf(definePacketModule({ name: 'wall', ...hooks }))
  for (let i = 0; i < 2; i++) top.send(buildMessage(arena, UDP))
  expect(test.events.map(event => event.text)).toEqual([expect.stringContaining(text)])
  for (const mp of arena.keptMessages()) arena.salvage(mp)
})

it('fails a module whose overhead is no number', () => {
  const { arena, bottom, test } = rigOf(definePacketModule({ name: 'wall', overhead: () => '8' as never }))
  bottom.send(makeLinkInfo(arena, { mtu: 1500, capabilities: 0, up: true })!)
  expect(test.runtime.failures.list()).toMatchObject([{ reason: expect.stringContaining('"overhead" must') }])
})

it("gives hooks the node's clock, and has a Promise from one in the verdict", () => {
  const times: number[] = []
  const { arena, bottom, test } = rigOf(
    definePacketModule({ name: 'late', up: async ({ nowMs }) => times.push(nowMs) }),
  )
  bottom.send(buildMessage(arena, UDP))
  test.advance(seconds(2))
  bottom.send(buildMessage(arena, UDP))
  expect(times[1]! - times[0]!).toBe(2_000)
  expect(test.runtime.deviations.read().deviations).toMatchObject([
    { kind: 'skipped', place: 'late.up', count: 1 },
  ])
  expect(() => new Packet().nowMs).toThrow('a plain module uses q.stream.runtime.clock.now()')
})
