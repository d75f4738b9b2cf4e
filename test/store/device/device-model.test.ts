/** Raft with a quorum device: every run that there is within bounds, thousands by chance beyond, and mistakes that these must find. */
import { describe, expect, it } from 'vitest'
import { type Exploration, explore } from '../../../src/distributed/campaign/explore.ts'
import { type DeviceReading, decide } from '../../../src/distributed/store/device/rule.ts'
import {
  type DeviceState,
  type Question,
  QuestionKind,
} from '../../../src/distributed/store/device/witness-types.ts'
import { Prng } from '../../../src/stack/base/prng.ts'
import { repeats } from '../../support/run-size.ts'
import { type Bounds, DeviceRuns, type Mistake } from './device-model.ts'
import { bit, commonOf, type DeviceWorld, has, memberOf, setName, sizeOf } from './device-world.ts'

/** Half of the members wait if they lack something. They go on alone with the device if all of them are holders. */
function whoWaits(runs: DeviceRuns, world: DeviceWorld): string | null {
  const { members, committed, device } = world
  const holders = device.state?.holders.reduce((set, id) => set | bit(memberOf(id)), 0) ?? 0
  for (let half = 1; half < bit(members.length); half++) {
    if (2 * sizeOf(half) !== members.length) continue
    const goesOn = runs.goesOn(world, half)
    const hasAll = members.some(
      ({ log }, at) => has(half, at) && commonOf(log, committed) === committed.length,
    )
    if (goesOn && !hasAll) return `${setName(half)} can go on, and lack something`
    if (!goesOn && device.state !== null && (half & ~holders) === 0) return `${setName(half)} wait`
  }
  return null
}

function exploreAll(bounds: Bounds, statesMax?: number): Exploration {
  const runs = new DeviceRuns(bounds)
  return explore(runs, world => whoWaits(runs, world), statesMax)
}

/** One run, as chance has it. @returns what went wrong */
function wander(bounds: Bounds, seed: number, steps: number): { problem: string | null; committed: number } {
  const runs = new DeviceRuns(bounds)
  const random = new Prng(seed)
  let world = runs.initial
  for (let i = 0; i < steps; i++) {
    const moves = [...runs.moves(world)]
    if (moves.length === 0) break
    world = moves[random.below(moves.length)]![1]
    const problem = world.problem ?? whoWaits(runs, world)
    if (problem !== null) return { problem, committed: world.committed.length }
  }
  return { problem: null, committed: world.committed.length }
}

describe('store/device: a Raft that has one', () => {
  it.each([
    { members: 2, terms: 3, entries: 2 },
    { members: 2, terms: 2, entries: 3 },
    { members: 2, terms: 2, entries: 3, losses: 1 },
  ])('one leader a term, who has all acknowledged entries; half goes on if it has them: %j', bounds => {
    expect(exploreAll(bounds)).toMatchObject({ isComplete: true, problem: null })
  })

  it('the same with four members, and longer: random runs', () => {
    let committed = 0
    for (let seed = 1; seed <= repeats(1_000); seed++) {
      const bounds = { members: seed % 2 === 0 ? 4 : 2, terms: 8, entries: 12, losses: 1 }
      const run = wander(bounds, seed, 60)
      expect({ seed, ...run }).toMatchObject({ problem: null })
      committed += run.committed
    }
    expect(committed).toBeGreaterThan(repeats(2_000))
  })

  const two = { members: 2, terms: 3, entries: 3 }
  const long = { members: 2, terms: 8, entries: 12 }
  const four = { members: 4, terms: 4, entries: 6 }
  /** @param change - what the device takes for its state, and for the question */
  const device = (
    change: (state: DeviceState, question: Question) => readonly [DeviceState, Question],
  ): Mistake => ({
    decide: (found, ask) => {
      if (found.state === null) return decide(found, ask)
      const [state, question] = change(found.state, ask.question)
      return decide({ ...found, state }, { ...ask, question })
    },
  })
  const candidate = (question: Question, change: object): Question =>
    question.kind === QuestionKind.VOTE ? { ...question, vote: { ...question.vote, ...change } } : question

  it.each<[string, Bounds, Mistake]>([
    ['the device forgets its vote', two, device((state, question) => [{ ...state, vote: 0n }, question])],
    [
      'the device compares terms alone',
      two,
      device((state, question) => [{ ...state, last: { ...state.last, subterm: 0 } }, question]),
    ],
    [
      'the device does not ask who voted',
      two,
      device((state, question) => [state, candidate(question, { votes: [] })]),
    ],
    [
      'the device hears leaders of old terms',
      two,
      device((state, question) => [
        question.kind === QuestionKind.HOLD ? { ...state, term: 0 } : state,
        question,
      ]),
    ],
    [
      'an empty device votes',
      { ...two, losses: 1 },
      {
        decide: (found, ask) => decide(found.state === null ? emptyState(found) : found, ask),
      },
    ],
    ['a leader tells an empty device before all follow', { ...two, losses: 1 }, { isRash: true }],
    ['a leader trusts what the device said of other holders', long, { trustsOldWord: true }],
    ['a leader names all members', two, { namesAll: true }],
    ['a leader names all of four members', four, { namesAll: true }],
    ['a candidate names only itself', four, { hidesVotes: true }],
    ['the device hears of holders before half of the members have all', four, { tellsEarly: true }],
  ])('a mistake is found: %s', (_name, bounds, mistake) => {
    let found: string | null = null
    if (bounds.entries === two.entries) found = exploreAll({ ...bounds, mistake }).problem
    else
      for (let seed = 1; seed <= 5_000 && found === null; seed++)
        found = wander({ ...bounds, mistake }, seed, 60).problem
    expect(found).not.toBeNull()
  })

  it('a copy of its state that comes back unnoticed is as bad as it can be: the shortest runs', () => {
    const { problem, trace } = explore(new DeviceRuns({ ...two, restores: true }))
    expect(`\n${[...trace, problem].join('\n')}\n`).toMatchInlineSnapshot(`
      "
      A wants to lead term 1
      B wants to lead term 1
      the state of the device is copied
      the device votes for A
      the copy takes the place of the state
      the device votes for B
      two leaders of term 1
      "
    `)
  })
})

/** As if nobody had acknowledged anything yet. */
const emptyState = (found: DeviceReading): DeviceReading => ({
  ...found,
  state: {
    ...{ cluster: 0n, number: 1, revision: 0, term: 0, vote: 0n },
    ...{ last: { term: 0, subterm: 0 }, holders: [1n, 2n] },
  },
})
