import { describe, expect, it } from 'vitest'
import {
  marked,
  outlineOfNodes,
  played,
  received,
  sent,
  timelineOf,
} from '../../../test/support/timeline-entries.ts'
import type { TimelineEntry } from '../../node/watch/entries.ts'

const outline = outlineOfNodes(4, ['n1--n3', 'n3--n2', 'n3--n4'])

/** The summary for the last entry, and its causes: depth, link and id, with "?" if not proved. */
function why(entries: readonly TimelineEntry[]): string[] {
  const { summary, causes } = timelineOf([...entries, played(20_000, 'heal')], outline).why(
    entries.length - 1,
  )!
  return [
    summary,
    ...causes.map(({ depth, link, event, isProved }) => `${depth} ${link} ${event.id}${isProved ? '' : '?'}`),
  ]
}

const passed = (ms: number, from: number, to: number, id: number): TimelineEntry[] => [
  sent(ms, { from, to, id }),
  received(ms, { from, to, id }),
]
const misses = marked(600, 2, 'misses 10.0.0.1', { name: 'silence', misses: '10.0.0.1' })

describe('timeline/why', () => {
  it('leads from a vote over its packet and a silence to the fault', () => {
    const early = { from: 2, to: 4, id: 7 }
    expect(
      why([
        ...passed(0, 1, 2, 1),
        played(100, 'cut n1--n3 from=n1'),
        sent(200, { from: 1, to: 2, id: 2 }),
        sent(599, early),
        misses,
        ...passed(601, 2, 4, 8),
        received(602, early),
        marked(602, 4, 'votes for 10.0.0.2', { because: ['silence'] }),
      ]),
    ).toEqual([
      'n4 votes for n2. The reason: n2 had no message from n1 for 0.60 s, after "cut n1--n3 from=n1".',
      '1 because 5',
      '2 in a packet to 7',
      '2 silence since the last packet to 1',
      '2 lost on the way 3',
      '2 because of the fault 2',
    ])
  })

  it.each([
    ['kill n1', '1 because of the fault 2'],
    ['pause n3', '1 because of the fault 2'],
    ['cut n3--n2', '1 because of the fault 2'],
    ['partition n1', '1 because of the fault 2'],
    ['cut n3--n2 from=n2', '1 after the fault 2?'],
    ['impair n1--n3 loss=50%', '1 after the fault 2?'],
    ['kill n4', undefined],
    ['cut n3--n4', undefined],
    ['partition n4', undefined],
    ['ping n1 n2', undefined],
  ])('blames "%s" for a silence only if it concerns the way', (fault, cause) => {
    expect(why([...passed(0, 1, 2, 1), played(100, fault), misses])[2]).toBe(cause)
  })

  it.each([
    ['n3--n2', 'and no fault explains that'],
    ['n4--n2', 'after "cut n4--n2"'],
  ])('follows a lost packet over the longer way that it took: cut %s', (link, reason) => {
    const packet = { from: 1, to: 2, id: 1 }
    const over = (link: string, entry: TimelineEntry): TimelineEntry => ({ ...entry, link }) as TimelineEntry
    const entries = [
      played(0, `cut ${link}`),
      over('n1--n3', sent(90, packet)),
      received(91, packet, 3),
      over('n3--n4', sent(91, { ...packet, hops: 63 }, 3)),
      played(20_000, 'heal'),
    ]
    const ring = outlineOfNodes(4, ['n1--n3', 'n3--n2', 'n3--n4', 'n4--n2'])
    expect(timelineOf(entries, ring).why(3)!.summary).toContain(reason)
  })

  it('suspects a restart even if the peer has sent packets since', () => {
    expect(why([played(0, 'restart n1'), ...passed(9, 1, 2, 1), misses])[2]).toBe('1 after the fault 0?')
  })

  it('names the fault behind a lost packet, but none that has ended', () => {
    const faults = [played(0, 'cut n1--n3'), played(1, 'join n1--n3'), played(2, 'kill n2')]
    expect(why([...faults, sent(90, { from: 1, to: 2 })])).toEqual([
      'n1 sends a packet to n2: TCP, 10 bytes. It did not reach n2, after "kill n2".',
      '1 because of the fault 2',
    ])
  })

  it('suspects an impair that was pushed, until it is removed or its node dies', () => {
    const pushed = marked(0, 2, 'impairs eth0', { role: ['eth0', 'impaired'] })
    const lost = sent(90, { from: 1, to: 2 })
    expect(why([pushed, lost])).toEqual([
      'n1 sends a packet to n2: TCP, 10 bytes. It did not reach n2, after "plumb n2 push eth0 impair".',
      '1 after the fault 0?',
    ])
    const ends = [marked(1, 2, 'no longer impairs eth0', { role: ['eth0', null] }), played(1, 'restart n2')]
    for (const end of ends) expect(why([pushed, end, lost])[0]).not.toContain('impair')
  })

  it('takes a repeated step for the cause only if its news can have arrived, also behind a router', () => {
    const asks = (ms: number): TimelineEntry => marked(ms, 1, 'asks', { name: 'question' })
    const viaRouter = (ms: number, id: number): TimelineEntry[] => [
      sent(ms, { from: 1, to: 2, id }),
      received(ms, { from: 1, to: 2, id }, 3),
      sent(ms, { from: 1, to: 2, id, hops: 63 }, 3),
    ]
    const entries = [asks(0), asks(1), ...viaRouter(1, 1), asks(2), ...viaRouter(2, 2)]
    const answers = marked(4, 2, 'answers', { because: ['question'] })
    const arrives = (id: number): TimelineEntry => received(3, { from: 1, to: 2, id, hops: 63 })
    expect([[], [arrives(1)], [arrives(2)]].map(update => why([...entries, ...update, answers])[1])).toEqual(
      [0, 1, 5].map(id => `1 because ${id}`),
    )
  })

  it('leads from a step to the call that is answered right after it, also in real time', () => {
    const timeline = timelineOf(
      [
        marked(0, 2, 'takes the call', { kind: 'call', name: 'run 1' }),
        marked(150, 2, 'grants'),
        marked(150.3, 2, 'answers', { kind: 'call', name: 'answer 1', because: ['run 1'] }),
      ],
      outline,
    )
    expect(timeline.why(1)!.causes).toMatchObject([{ link: 'in the call', event: { id: 0 } }])
  })

  it('offers guesses as such: for a mark without causes, and for a finding', () => {
    const step = marked(1, 2, 'writes', { key: 'a' })
    expect(why([...passed(0, 1, 2, 1), step]).slice(1)).toEqual(['1 right after 1?', '2 sent by 0'])
    const finding = { type: 'finding', us: 9_000, text: 'a is wrong', isProblem: true, key: 'a' } as const
    expect(why([step, marked(2, 2, 'writes', { key: 'b' }), played(3, 'kill n4'), finding]).slice(1)).toEqual(
      ['1 with the same key 0?', '1 during the fault 2?'],
    )
  })
})

it('an ARP request goes to no peer', () => {
  const head = Buffer.from(
    '0001080006040001' + '020000000001' + '0a000001' + '000000000000' + '0a000002',
    'hex',
  )
  const request = { ...sent(0, { from: 1, to: 2 }), bytes: head.length, head: head.toString('base64') }
  expect(why([request])[0]).toMatch(/^n1 sends ARP/)
})

it('a fault has its action', () => {
  expect(timelineOf([played(0, 'cut n1--n3')], outline).why(0)!.event.action).toBe('cut')
})
