import { expect, it } from 'vitest'
import type { InstanceView, StreamView } from '../plumbing/plumbing.ts'
import { mergeStream } from './merge.ts'

/** Unites a stream whose only instance has sent one wrong packet on each processor that has a reason. */
function uniteBlamed(...reasons: (string | undefined)[]): InstanceView {
  const held = reasons.map((wrongPacket, index) => {
    const blame = wrongPacket && { wrongPacket, counters: { 'wrong-packets': 1 } }
    const instance = { label: 'nat', module: 'nat', counters: {}, settings: null, ...blame }
    return { index, view: { name: 'eth0', error: null, instances: [instance] } as unknown as StreamView }
  })
  return mergeStream(held).instances[0]!
}

it('a blamed instance has the reason of the first processor that blames it, and the count of all', () => {
  expect(uniteBlamed(undefined, 'wrong checksum', 'wrong length')).toMatchObject({
    wrongPacket: 'wrong checksum',
    counters: { 'wrong-packets': 2 },
  })
  expect(uniteBlamed(undefined, undefined)).not.toHaveProperty('wrongPacket')
})
