import { describe, expect, it } from 'vitest'
import { seededBytes } from '../../../test/support/seed.ts'
import { nonZero } from '../../stack/base/counters.ts'
import {
  TRAIN_BYTES_MAX,
  TRAIN_OFFSET,
  TRAIN_SEGMENT_FIELD,
  TRAIN_SIZE_FIELD,
  TRAIN_WORDS,
} from '../../stack/driver/wireguard/carrier.ts'
import { ENDPOINT_WORDS } from '../../stack/driver/wireguard/endpoint.ts'
import { portableCipher } from '../../stack/driver/wireguard/portable.ts'
import { AT_SEALED, AT_SENDER, CHUNK_BYTES, DATAGRAM_BYTES, FRAME, MESSAGE_BYTES_MAX } from './format.ts'
import { RelayInbox } from './inbox.ts'
import { RelayOutbox } from './outbox.ts'

const KEY = Buffer.alloc(32, 1)
const TUNNEL = 70_000

/** @returns a function that turns a frame into its datagrams */
function sender({ key = KEY, from = 0, to = 1, counter = 0 } = {}): (frame: Buffer) => Buffer[] {
  const outbox = new RelayOutbox(portableCipher, key, from)
  const destination = { ...outbox.destination(to, new Int32Array(ENDPOINT_WORDS)), counter }
  return frame => {
    const datagrams: Buffer[] = []
    outbox.bytes.set(frame)
    outbox.add(destination, FRAME, TUNNEL, frame.length)
    outbox.flush({
      send(bytes, trains, first, end) {
        for (let train = first * TRAIN_WORDS; train < end * TRAIN_WORDS; train += TRAIN_WORDS) {
          const all = bytes
            .subarray(trains[train + TRAIN_OFFSET])
            .subarray(0, trains[train + TRAIN_SIZE_FIELD])
          const each = trains[train + TRAIN_SEGMENT_FIELD]!
          expect(all.length).toBeLessThanOrEqual(TRAIN_BYTES_MAX)
          for (let at = 0; at < all.length; at += each)
            datagrams.push(Buffer.from(all.subarray(at, at + each)))
        }
        return end
      },
    })
    return datagrams
  }
}

/** Gives the datagrams to a new inbox as one batch. */
function receive(datagrams: readonly Buffer[], here = 1) {
  const frames: string[] = []
  const others = [0, 1, 2].filter(machine => machine !== here)
  const inbox = new RelayInbox(portableCipher, KEY, here, others, (_machine, kind, tunnel, at, length) => {
    expect([kind, tunnel]).toEqual([FRAME, TUNNEL])
    frames.push(Buffer.from(inbox.bytes.subarray(at, at + length)).toString('hex'))
  })
  const bytes = Buffer.concat(datagrams)
  let at = 0
  for (const { length } of datagrams) {
    inbox.add(bytes, at, length)
    at += length
  }
  inbox.flush(bytes)
  return { frames, dropped: nonZero(inbox.dropped), lost: inbox.datagramsFrom(others[0]!).lost }
}

const hex = (...frames: Buffer[]): string[] => frames.map(frame => frame.toString('hex'))
const SMALL = Buffer.from('a frame that no one may read')

describe('the datagrams of tunnels', () => {
  it('carry frames of every size, and fit the least MTU', () => {
    const sizes = [1, CHUNK_BYTES, CHUNK_BYTES + 1, 9_000, 28 * CHUNK_BYTES + 1, MESSAGE_BYTES_MAX]
    const frames = sizes.map(size => seededBytes(size))
    const datagrams = frames.flatMap(sender())
    expect(Math.max(...datagrams.map(({ length }) => length))).toBe(DATAGRAM_BYTES)
    expect(receive(datagrams)).toEqual({ frames: hex(...frames), dropped: {}, lost: 0 })
  })

  it('may be reordered, and mixed with those of another machine', () => {
    const [first, second, other] = [seededBytes(2_000), seededBytes(2_000), seededBytes(2_000)]
    const [a1, a2, b1, b2] = [first, second].flatMap(sender())
    const [c1, c2] = sender({ from: 2 })(other)
    expect(receive([b2!, a2!, c1!, a1!, c2!, b1!])).toEqual({
      frames: hex(first, other, second),
      dropped: {},
      lost: 0,
    })
  })

  it('lose only the frames whose pieces are missing, and count the gaps', () => {
    const send = sender()
    const damaged = Array.from({ length: 20 }, () => send(seededBytes(2_000))[1]!)
    const whole = seededBytes(2_000)
    expect(receive([...damaged, ...send(whole)])).toEqual({ frames: hex(whole), dropped: {}, lost: 20 })
  })

  it('count beyond 32 bits', () => {
    const frame = seededBytes(5_000)
    expect(receive(sender({ counter: 2 ** 32 - 2 })(frame)).frames).toEqual(hex(frame))
  })

  it('are dropped if they are repeated or have a wrong key, which does not disturb the right ones', () => {
    const [right, wrong] = [sender()(SMALL), sender({ key: Buffer.alloc(32, 2) })(SMALL)]
    expect(receive([...wrong, ...right, ...wrong, ...right])).toEqual({
      frames: hex(SMALL),
      dropped: { 'wrong-key': 2, replayed: 1 },
      lost: 0,
    })
  })

  it('are dropped if any byte has changed, or if they are cut short', () => {
    const datagram = sender()(SMALL)[0]!
    const changed = [...datagram.keys()].map(at => Buffer.from(datagram).fill(datagram[at]! ^ 4, at, at + 1))
    const { frames, dropped } = receive([...changed, datagram.subarray(0, 30), datagram])
    expect(frames).toEqual(hex(SMALL))
    expect(dropped).toEqual({
      'wrong-version': 2,
      'unknown-machine': 2,
      'wrong-key': datagram.length - 4,
      malformed: 1,
    })
  })

  it('are valid only in their own direction between their own two machines', () => {
    const datagram = sender()(SMALL)[0]!
    expect(receive([datagram], 2)).toMatchObject({ frames: [], dropped: { 'wrong-key': 1 } })
    expect(receive([datagram], 0)).toMatchObject({ frames: [], dropped: { 'unknown-machine': 1 } })
    datagram.writeUInt16LE(1, AT_SENDER)
    expect(receive([datagram], 0)).toMatchObject({ frames: [], dropped: { 'wrong-key': 1 } })
  })

  it('hide the frame, with another key at each start of a relay', () => {
    const [first, second] = [sender()(SMALL)[0]!, sender()(SMALL)[0]!]
    expect(first.includes(SMALL)).toBe(false)
    expect(first.subarray(AT_SEALED)).not.toEqual(second.subarray(AT_SEALED))
  })
})
