/** The marks of the distributed layer explain the example labs. */
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { parseLab, readLab } from '../../src/entry/lab.ts'
import { chainOf, runMarkedLab, type SeenMark } from '../support/lab/marked-lab.ts'

const pathOf = (name: string): string =>
  fileURLToPath(new URL(`../../docs/examples/labs/${name}.yaml`, import.meta.url))

/** Lines of a chain, without the numbers that depend on the seed. */
const storyOf = (marks: readonly SeenMark[], pattern: RegExp): string[] =>
  chainOf(marks, pattern).map(({ line }) => line.replace(/\d+ ms/, 'N ms').replace(/\b[0-9a-f]{6,8}\b/g, 'X'))

/** Runs a lab, and checks the rules of `Mark`. */
async function marksOf(topology: ReturnType<typeof readLab>, seconds: number) {
  const watched = await runMarkedLab(topology, seconds * 1_000)
  const isWrong = ({ node, causes }: SeenMark): boolean =>
    causes.includes(undefined) || causes.filter(cause => cause?.node !== node).length > 1
  expect(watched.marks.filter(isWrong).map(({ line }) => line)).toEqual([])
  return watched
}

const electionOf = (winner: string, voter: string): string[] => [
  `${winner} leads in term 2`,
  `${winner} has the vote of ${voter}`,
  `${voter} votes for ${winner} in term 2`,
  `${winner} asks for votes in term 2`,
  `${winner} has the pre-vote of ${voter}`,
  `${voter} would vote for ${winner} in term 2 (pre-vote)`,
  `${winner} asks if the others would elect it in term 2 (pre-vote)`,
  `${winner} has not heard from n1 for N ms`,
]

describe('marks of a replicated store', () => {
  it('lead from a new leader to the silence of the killed one, and from a commit to its entry', async () => {
    const lab = readLab(pathOf('dying-leader'))
    const { marks, names, trace } = await marksOf(lab, 6)
    expect((await runMarkedLab(lab, 6_000, false)).trace).toBe(trace)
    expect(storyOf(marks, /leads in term 2/)).toEqual(electionOf('n2', 'n3'))
    expect(names.get(chainOf(marks, /leads in term 2/).at(-1)!.misses!)).toBe('n1')
    const entry = chainOf(marks, /n2 commits entry 13/)
    expect(entry.map(({ line, key }) => [line, key])).toEqual([
      ['n2 commits entry 13: put count', 'count'],
      ['n3 copies entry 13: put count', 'count'],
      ['n2 appends entry 13: put count', 'count'],
    ])
  })

  it('show why a leader that is cut off steps down, and the entries that it loses', async () => {
    const text = readFileSync(pathOf('dying-leader'), 'utf8')
    const events = ['3s: hold anna n1', '3100ms: partition n1,anna n2,n3', '5800ms: heal']
    const cut = text.replace(/ {2}- at 3s.*/s, events.map(event => `  - at ${event}\n`).join(''))
    const { marks } = await marksOf(parseLab('cut.yaml', cut), 7)
    const winner = marks.find(({ text }) => text === 'leads in term 2')!.node
    expect(storyOf(marks, /leads in term 2/)).toEqual(electionOf(winner, winner === 'n2' ? 'n3' : 'n2'))
    expect(storyOf(marks, /steps down/)).toEqual([
      'n1 steps down in term 1: it reaches no majority',
      'n1 has not heard from n2 and n3 for N ms',
    ])
    const asked = marks.filter(({ line }) => line.startsWith('n1 asks'))
    expect(asked.slice(0, 3).map(({ kind }) => kind)).toEqual(['election', 'call', 'call'])
    expect(storyOf(marks, /n1 asks again/)[1]).toBe('n1 steps down in term 1: it reaches no majority')
    expect(storyOf(marks, /discards/)[0]).toMatch(/^n1 discards entr.*, which no majority had$/)
    const roles = marks.flatMap(({ node, role }) => (node === 'n1' && role?.[1] ? [role[1]] : []))
    expect([...new Set(roles)]).toEqual(['leader', 'follower', 'candidate'])
  })
})

describe('marks of other protocols', () => {
  it('lead from the next holder of a lease to the expiry of the former one', async () => {
    const { marks } = await marksOf(readLab(pathOf('reservation')), 14)
    expect(storyOf(marks, /n2 is the master/)).toEqual([
      'n2 is the master',
      'n2 holds lease X on reservation, with the fencing number 3',
      'device lets lease X on reservation expire: no renewal came for N ms',
      'device grants lease X for N ms',
    ])
    expect(marks.filter(({ line }) => line.startsWith('n1 has renewed'))).toHaveLength(4)
  })

  it('show a participant that is blocked by a dead coordinator, which takes no step while it dies', async () => {
    const { marks } = await marksOf(readLab(pathOf('commit')), 22)
    expect(storyOf(marks, /n2 is blocked/)).toEqual([
      'n2 is blocked with its keys locked: n1 gives no decision, and no other participant has one (X)',
      'n2 votes yes, and locks its part (X)',
      'n1 coordinates "put commit/2", and asks n2 and n3 to prepare (X)',
    ])
    expect(storyOf(marks, /n2 aborts/)[1]).toBe('n1 answers "aborted": it has no record of a commit (X)')
    expect(storyOf(marks, /n1 decides/).slice(0, 2)).toEqual([
      'n1 decides to commit, and has that on its disk (X)',
      'n1 has the yes of n2 (X)',
    ])
  })

  it('show how three-phase commit decides both ways, and leave its trace as it is', async () => {
    const lab = readLab(pathOf('three-phase'))
    const { marks, trace } = await marksOf(lab, 14)
    expect(storyOf(marks, /n3 aborts/)).toEqual([
      'n3 aborts (X)',
      'n3 has no decision, and no message for N ms, and takes n1 and n2 for dead (X)',
    ])
    expect((await runMarkedLab(lab, 14_000, false)).trace).toBe(trace)
  })

  it('lead from the result of an election by nomination to the announcement', async () => {
    const { marks } = await marksOf(readLab(pathOf('election')), 3)
    expect(storyOf(marks, /n2 learns/)).toEqual([
      'n2 learns that n3 is elected',
      'n3 finds that n3 is elected: a quorum agrees, n1, n2, n3 (3 of 5)',
      'n3 has the agreement of n1',
      'n1 agrees to n3',
      'n3 announces n3',
      'n3 has the acknowledgments of a majority: n1, n2, n3 (3 of 5)',
      'n3 has the acknowledgment of n1',
      'n1 judges n3 the best, and acknowledges the nomination by n3',
      'n3 nominates itself',
    ])
  })

  it('lead from a duplicate call to its retransmission', async () => {
    const { marks } = await marksOf(readLab(pathOf('fallacies/1-reliable')), 1)
    const story = storyOf(marks, /again, and does not run it/)
    expect(story[0]).toBe('server gets ADD X again, and does not run it: it repeats the answer')
    expect(story[1]).toMatch(/^client sends ADD X again: no answer after/)
    expect(story.at(-1)).toBe('client calls ADD X at server')
  })
})
