/** The marks of the distributed layer explain the example labs. */
import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { parseLab, readLab } from '../../src/lab/lab-file.ts'
import { chainOf, runMarkedLab, type SeenMark } from '../support/lab/marked-lab.ts'

const pathOf = (name: string): string =>
  new URL(`../../docs/examples/labs/${name}.yaml`, import.meta.url).pathname

/** Lines of a chain, without the numbers that depend on the seed. */
const storyOf = (marks: readonly SeenMark[], pattern: RegExp): string[] =>
  chainOf(marks, pattern).map(({ line }) => line.replace(/\d+ ms/, 'N ms').replace(/\b[0-9a-f]{6,8}\b/g, 'X'))

/** Runs a lab with and without watchers, and checks the rules of `Mark`. */
async function marksOf(topology: ReturnType<typeof readLab>, seconds: number) {
  const watched = await runMarkedLab(topology, seconds * 1_000)
  const isWrong = ({ node, causes }: SeenMark): boolean =>
    causes.includes(undefined) || causes.filter(cause => cause?.node !== node).length > 1
  expect(watched.marks.filter(isWrong).map(({ line }) => line)).toEqual([])
  expect(watched.trace).toBe((await runMarkedLab(topology, seconds * 1_000, false)).trace)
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
    const { marks, names } = await marksOf(readLab(pathOf('dying-leader')), 7)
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
    const events = ['3s: hold anna n1', '4100ms: partition n1,anna n2,n3', '6100ms: heal']
    const cut = text.replace(/ {2}- at 3s.*/s, events.map(event => `  - at ${event}\n`).join(''))
    const { marks } = await marksOf(parseLab('cut.yaml', cut), 8)
    const winner = marks.find(({ text }) => text === 'leads in term 2')!.node
    expect(storyOf(marks, /leads in term 2/)).toEqual(electionOf(winner, winner === 'n2' ? 'n3' : 'n2'))
    expect(storyOf(marks, /steps down/)).toEqual([
      'n1 steps down in term 1: it reaches no majority',
      'n1 has not heard from n2 and n3 for N ms',
    ])
    expect(storyOf(marks, /discards/)[0]).toMatch(/^n1 discards entr.*, which no majority had$/)
    const roles = marks.flatMap(({ node, role }) => (node === 'n1' && role?.[1] ? [role[1]] : []))
    expect([...new Set(roles)]).toEqual(['leader', 'follower', 'candidate'])
  })
})
