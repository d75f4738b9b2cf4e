import { describe, expect, it } from 'vitest'
import {
  marked,
  outlineOfNodes,
  played,
  received,
  sent,
  shownLater,
} from '../../../test/support/timeline-entries.ts'
import type { Outline, PacketEntry, TimelineEntry } from '../../node/watch/entries.ts'

/** For each event: the id of its sending, "lost", or a dot. */
const fates = (entries: readonly TimelineEntry[], outline?: Outline): string =>
  shownLater(entries, outline)
    .map(({ from, isLost }) => from?.id ?? (isLost ? 'lost' : '.'))
    .join(' ')

const one = { from: 1, to: 2 }
const gap = (ms: number, node: string): TimelineEntry => ({ type: 'gap', node, us: ms * 1_000, count: 3 })

describe('timeline/packet-log', () => {
  it('ties a retransmission with its own identification to itself, and calls the first sending lost', () => {
    const again = { ...one, id: 1, sequence: 0 }
    const entries = [sent(0, one), sent(200, again), received(201, again)]
    expect(fates(entries)).toBe('lost . 1')
    expect(shownLater(entries)[1]!.text).toBe('to n2 again: TCP, 10 bytes')
  })

  it('ties identical copies to the first sending, and calls none of them lost', () => {
    expect(fates([sent(0, one), sent(200, one), received(201, one), received(202, one)])).toBe('. . 0 0')
  })

  it('follows a packet through a router, hop by hop', () => {
    const next = { ...one, hops: 63 }
    const toRouter = [sent(0, one), received(1, one, 3), sent(1, next, 3)]
    expect(fates([...toRouter, received(2, next)])).toBe('. 0 . 2')
    expect(fates(toRouter)).toBe('. 0 lost')
  })

  it('does not choose between copies that two other nodes sent', () => {
    expect(fates([sent(0, one, 3), sent(1, one, 4), received(2, one)])).toBe('. . .')
  })

  it('ties the pieces of a split segment to it, and a merged one to its last part', () => {
    const at = (id: number, sequence: number, length: number) => ({ ...one, id, sequence, length })
    expect(fates([sent(0, at(0, 0, 300)), received(1, at(0, 0, 100)), received(1, at(1, 100, 200))])).toBe(
      '. 0 0',
    )
    const parts = [0, 1, 2].map(id => sent(0, at(id, (2 ** 32 - 100 + id * 100) % 2 ** 32, 100)))
    expect(fates([...parts, received(1, at(0, 2 ** 32 - 100, 200))])).toBe('. . lost 1')
    const twice = [sent(0, at(0, 0, 300)), sent(9, at(1, 0, 300)), received(10, at(2, 100, 100))]
    expect(fates(twice)).toBe('. . 0')
    expect(fates([gap(0, 'n1'), ...twice.slice(1)])).toBe('. . .')
  })

  it('finds a segment of which one end was translated, but not both', () => {
    expect(fates([sent(0, { from: 1, to: 9 }), received(1, one)])).toBe('. 0')
    expect(fates([sent(0, { from: 1, to: 9 }), received(1, { from: 3, to: 2 })])).toBe('. .')
  })

  it('ties an ARP request to its receivers, also if it was padded on the way', () => {
    const request = Buffer.from('0001080006040001020000000001' + '0a0000010000000000000a000002', 'hex')
    const padded = Buffer.concat([request, Buffer.alloc(18)])
    const as = (entry: PacketEntry, bytes: Buffer) => ({
      ...entry,
      bytes: bytes.length,
      head: bytes.toString('base64'),
    })
    expect(
      fates([as(sent(0, one), request), as(received(1, one, 3), request), as(received(1, one), padded)]),
    ).toBe('. 0 0')
  })

  it('calls no packet lost that its destination may have failed to report', () => {
    expect(fates([sent(0, one), gap(100, 'n2'), sent(2_000, { ...one, id: 1 })])).toBe('. . lost')
    expect(fates([received(0, one), sent(1, one)])).toBe('. .')
    const netns: Outline = { ...outlineOfNodes(2), mode: 'netns' }
    expect(fates([sent(0, one), marked(50, 2, 'x'), sent(60, { ...one, id: 1 })], netns)).toBe('. . lost')
    expect(fates([marked(0, 2, 'x'), played(10, 'start n2'), sent(60, one)])).toBe('. . .')
  })
})
