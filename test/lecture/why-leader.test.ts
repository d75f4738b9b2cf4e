/** "Why" tells the true story of an election, and of the packets in it. */
import { beforeAll, describe, expect, it } from 'vitest'
import { parseLab, readLab } from '../../src/entry/lab.ts'
import { storiesOf } from '../support/lab/lab-stories.ts'

describe('the timeline of dying-leader.yaml', () => {
  let lab: Awaited<ReturnType<typeof storiesOf>>
  beforeAll(async () => {
    lab = await storiesOf(readLab('docs/examples/labs/dying-leader.yaml'), 7.5)
  })

  it('explains the new leader, with the packets of Raft by name', () => {
    const [summary, ...causes] = lab.why(/leads in term 2/)
    expect(summary).toBe(
      'n2 leads in term 2. The reason: n2 had no message from n1 for N s, after "kill n1".',
    )
    expect(causes.filter(line => line.includes('?'))).toEqual([])
    expect(causes.flatMap(line => /from n\d: Raft.*/.exec(line) ?? [])).toEqual([
      'from n3: Raft: vote granted in term 2',
      'from n2: Raft: vote request for term 2',
      'from n3: Raft: pre-vote granted',
      'from n2: Raft: pre-vote request for term 2',
      'from n1: Raft: heartbeat in term 1',
    ])
  })

  it('leads from each packet to the step that sent it, or to the packet that it answers', () => {
    const causeOf = (pattern: RegExp): string | undefined => lab.why(pattern)[1]
    expect(lab.why(/^n3 from n2: Raft: vote request/, 2)).toMatchInlineSnapshot(`
      [
        "n3 receives a packet from n2: Raft: vote request for term 2. Cause: n2 asks for votes in term 2. The reason: n2 had no message from n1 for N s, after "kill n1".",
        "1 sent by: n2 to n3: Raft: vote request for term 2",
        "2 for the step: n2 asks for votes in term 2",
      ]
    `)
    expect(
      [
        ...[/to n3: Raft: pre-vote request/, /to n2: Raft: pre-vote granted/, /to n2: Raft: vote granted/],
        ...[/to n3: Raft: heartbeat in term 2/, /to n3: Raft: append entry 9/, /n3 to n1: .* up to entry 9/],
        ...[
          /^anna to n1: store: txn call/,
          /to anna: store: txn reply/,
          /to anna: SYN ACK/,
          /^anna to n1: ACK/,
        ],
      ].map(causeOf),
    ).toMatchInlineSnapshot(`
      [
        "1 for the step: n2 asks if the others would elect it in term 2 (pre-vote)",
        "1 for the step: n3 would vote for n2 in term 2 (pre-vote)",
        "1 for the step: n3 votes for n2 in term 2",
        "1 in its role: n2 leads in term 2",
        "1 for the step: n1 appends entry 9: put count",
        "1 for the step: n3 copies entry 9: put count",
        "1 for the step: anna calls STORE_TXN X at n1",
        "1 for the step: n1 answers STORE_TXN X",
        "1 answers: n1 from anna: SYN",
        "1 acknowledges: anna from n1: SYN ACK",
      ]
    `)
  })

  it('counts a member that joins or returns as no election, and knows the term of the leader', () => {
    expect(lab.lines('election')).toMatchInlineSnapshot(`
      [
        "n1 leads in term 1, as the only voter",
        "n2 has not heard from n1 for N ms",
        "n2 asks if the others would elect it in term 2 (pre-vote)",
        "n2 asks for votes in term 2",
        "n3 leaves term 1: n2 is in term 2",
        "n2 leads in term 2",
        "n3 follows n2 in term 2",
      ]
    `)
    expect(lab.lines('member')).toContain('n1 follows n2 in term 2')
    expect(lab.timeline.moment().nodes['n2']).toMatchObject({ roles: { store: 'leader' }, term: 2 })
  })
})

it('shows the pre-votes of a member that misses only the leader once, however often it asks', async () => {
  const lab = await storiesOf(
    parseLab(
      'apart.yaml',
      `{ version: 1, name: apart, mode: sim, nodes: { n1, n2, n3 }, links: [n1 -- n2, n2 -- n3, n1 -- n3],
      defaults: { node: { services: { store: { directory: data, replicated: true } } } },
      events: [at 0s: found n1 n2 n3, at 2500ms: cut n1--n3] }`,
    ),
    5,
  )
  expect(lab.lines('vote')).toMatchInlineSnapshot(`
    [
      "n2 refuses its pre-vote to n3 in term 2: it still hears from n1",
      "n3 is refused the pre-vote of n2",
    ]
  `)
  expect(lab.lines('call').filter(line => line.startsWith('n2 refuses its pre-vote')).length).toBeGreaterThan(
    1,
  )
})
