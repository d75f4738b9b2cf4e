import { describe, expect, it } from 'vitest'
import { TestLink } from '../../../../test/support/inet/test-link.ts'
import { moduleFault } from '../../checks/faults.ts'
import { putnext } from '../../checks/index.ts'
import { makeTestRuntime } from '../../checks/testing/runtime.ts'
import { LINK_FRAMES } from '../../streams/link-info.ts'
import { Stream } from '../../streams/stream.ts'
import { switchDriver } from './module.ts'

const frame = (to: number, from: number, vlan: number, bytes = 46): Uint8Array =>
  Uint8Array.of(2, 0, 0, 0, 0, to, 2, 0, 0, 0, 0, from, 0x81, 0, 0, vlan, 0x90, 0, ...new Uint8Array(bytes))

describe('switch', () => {
  it('IEEE 802.1Q: learns addresses for each VLAN, and passes full frames with their tags', () => {
    const test = makeTestRuntime()
    const control = Stream.open(test.runtime, switchDriver(test.runtime))
    const ports = [0, 1, 2].map(() => new TestLink(test.runtime, { capabilities: LINK_FRAMES }))
    const ids = ports.map(({ stream }, i) => control.link(stream, { name: `p${i}` }))
    const pass = (port: number, bytes: Uint8Array): Uint8Array[][] => {
      test.settle()
      ports[port]!.bring(bytes)
      test.settle()
      return ports.map(each => each.take())
    }
    pass(0, frame(9, 1, 10))
    pass(1, frame(9, 1, 20))
    expect(pass(2, frame(1, 9, 10, 1_500))).toEqual([[frame(1, 9, 10, 1_500)], [], []])
    expect(pass(2, frame(1, 9, 20))).toEqual([[], [frame(1, 9, 20)], []])
    expect(pass(2, frame(1, 9, 20, 1_501))).toEqual([[], [], []])
    for (const id of ids) control.unlink(id)
    test.finish()
  })

  it('of the reserved group addresses, passes only that of BPDUs, as a Linux bridge without STP does', () => {
    const test = makeTestRuntime()
    const control = Stream.open(test.runtime, switchDriver(test.runtime))
    const ports = [0, 1].map(() => new TestLink(test.runtime, { capabilities: LINK_FRAMES }))
    const ids = ports.map(({ stream }, i) => control.link(stream, { name: `p${i}` }))
    test.settle()
    for (let last = 0; last <= 0x11; last++)
      ports[0]!.bring(
        Uint8Array.of(1, 0x80, 0xc2, 0, 0, last, 2, 0, 0, 0, 0, 1, 0, 46, ...new Uint8Array(46)),
      )
    test.settle()
    expect(ports[1]!.take().map(bytes => bytes[5])).toEqual([0, 0x10, 0x11])
    for (const id of ids) control.unlink(id)
    test.finish()
  })

  it('a port stays up when a module on its link fails and is removed', () => {
    const test = makeTestRuntime()
    const control = Stream.open(test.runtime, switchDriver(test.runtime))
    const ports = [0, 1].map(() => new TestLink(test.runtime, { capabilities: LINK_FRAMES }))
    const ids = ports.map(({ stream }, i) => control.link(stream, { name: `p${i}` }))
    const { stream } = ports[1]!
    const side = { put: putnext }
    const mine = { name: 'mine', hiwat: 1, lowat: 0, open: () => null, close() {}, read: side, write: side }
    stream.push(mine, undefined, 'remove')
    moduleFault(stream.find('mine'), new Error('a bug'))
    test.settle()
    ports[0]!.bring(frame(9, 1, 10))
    test.settle()
    expect(ports[1]!.take()).toEqual([frame(9, 1, 10)])
    for (const id of ids) control.unlink(id)
    test.finish()
  })
})
