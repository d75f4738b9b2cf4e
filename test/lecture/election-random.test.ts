/** Elections with all that can go wrong, from thousands of seeds. */
import { describe, expect, it } from 'vitest'
import { restartMember } from '../../src/distributed/lecture/election/election.ts'
import type { RuleName } from '../../src/distributed/lecture/election/rules.ts'
import { repeats } from '../support/run-size.ts'
import type { Mistake } from './election-model.ts'
import { ElectionNetwork, type RunResult } from './election-network.ts'

const run = (seed: number, count: number, rule: RuleName = 'largest', mistake: Mistake = {}): RunResult =>
  new ElectionNetwork(seed, count, rule, mistake).run()

describe('lecture/election: random runs', () => {
  it.each([
    ['largest', 2, repeats(500)],
    ['largest', 3, repeats(1_000)],
    ['largest', 5, repeats(1_000)],
    ['turn', 5, repeats(500)],
    ['turn', 9, repeats(250)],
    ['largest', 9, 250],
  ] as const)('by the rule "%s" %i members elect one of them, in time: %i seeds', (rule, count, seeds) => {
    const results = Array.from({ length: seeds }, (_, at) => run(at + 1, count, rule))
    const problems = results.flatMap(({ problem }, at) =>
      problem === null ? [] : [`seed ${at + 1}: ${problem}`],
    )
    expect(problems).toEqual([])
    // These runs have something to show: most are not over before a majority is connected, and each member wins some.
    expect(results.filter(({ endedMs }) => endedMs > 0).length).toBeGreaterThan(seeds / 4)
    expect(new Set(results.map(({ winner }) => winner)).size).toBeGreaterThanOrEqual(Math.min(count, 5))
  })

  const mistakes: Readonly<Record<string, readonly [problem: RegExp, Mistake]>> = {
    'a crash forgets everything': [
      /two winners|changes its decision/,
      {
        crash: member =>
          restartMember({ ...member, kept: { round: 0, acknowledged: null, agreed: null, winner: null } }),
      },
    ],
    'less than half of the members are enough': [
      /two winners/,
      { member: member => ({ ...member, quorum: Math.floor(member.count / 2) }) },
    ],
    'members judge by rules of their own': [
      /was better|wait for ever/,
      { member: member => ({ ...member, rule: nominee => (nominee + member.self) % member.count }) },
    ],
    'a nomination counts for those whom its sender does not hear': [
      /wait for ever/,
      { message: message => (message.kind === 'nominate' ? { ...message, hears: 0xffff } : message) },
    ],
    'nobody says that it has given a round up': [
      /wait for ever/,
      { message: message => (message.kind === 'nominate' ? { ...message, isFinished: false } : message) },
    ],
  }

  it.each(Object.entries(mistakes))('a run shows it if %s', (_, [problem, mistake]) => {
    let found: string | null = null
    for (let seed = 1; seed <= 500 && found === null; seed++) found = run(seed, 5, 'largest', mistake).problem
    expect(found).toMatch(problem)
  })
})
