// @module-tag long
import { describe, expect, it } from 'vitest'
import { Prng } from '../../base/prng.ts'
import { Mail, makeMailMemory } from './mail.ts'
import { LENGTH, makeRingMemory, packetAt, RecordRing, RING_BYTES } from './ring.ts'

describe('share/ring', () => {
  it.each([0, 2 ** 31, 2 ** 32])('records of all sizes come out whole and in order, past byte %i', wrap => {
    const memory = makeRingMemory()
    const [writer, reader] = [new RecordRing(memory), new RecordRing(memory)]
    writer['position'] = reader['position'] = Math.max(0, wrap - RING_BYTES) | 0
    writer.words.fill(writer['position'], RING_BYTES / 4)
    const random = new Prng(1)
    const lengths: number[] = []
    let read = 0
    while (lengths.length < 3_000) {
      for (let burst = random.below(80); burst > 0; burst--) {
        const length = random.below(2) === 0 ? random.below(200) : random.below(65_600)
        const at = writer.reserve(length)
        if (at < 0) break
        expect(packetAt(at) + length).toBeLessThanOrEqual(RING_BYTES)
        writer.bytes.fill(lengths.length, packetAt(at), packetAt(at) + length)
        lengths.push(length)
      }
      writer.publish()
      for (
        let burst = random.below(60), at = reader.peek();
        burst > 0 && at >= 0;
        burst--, at = reader.peek()
      ) {
        const length = reader.words[at + LENGTH]!
        expect(length).toBe(lengths[read])
        const ends = length === 0 ? [] : [reader.bytes[packetAt(at)], reader.bytes[packetAt(at) + length - 1]]
        for (const byte of ends) expect(byte).toBe(read & 0xff)
        reader.release(at)
        read++
      }
    }
    expect(read).toBeGreaterThan(2_500)
  })

  it('a record is invisible until it is published, and a full ring refuses', () => {
    const memory = makeRingMemory()
    const [writer, reader] = [new RecordRing(memory), new RecordRing(memory)]
    let taken = 0
    while (writer.reserve(65_535) >= 0) taken++
    expect([taken, reader.peek()]).toEqual([31, -1])
    writer.publish()
    reader.release(reader.peek())
    expect(writer.reserve(65_535)).toBe(0)
  })

  it.each(['before', 'after'])(
    'a processor wakes for a record that is sent %s it goes to sleep',
    async when => {
      const memory = makeMailMemory(2)
      const [first, second] = [new Mail(memory, 0), new Mail(memory, 1)]
      const send = (): void => {
        first.to[1]!.reserve(0)
        first.send(1)
      }
      if (when === 'before') send()
      const woken = new Promise<void>(resolve => second.sleep(resolve))
      if (when === 'after') send()
      await woken
      expect(second.hasPending).toBe(true)
    },
  )
})
