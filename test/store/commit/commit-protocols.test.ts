// @module-tag heavy
/** Three-phase commit and E3PC, in every run that there is within bounds. */
import { describe, expect, it } from 'vitest'
import { type Exploration, explore } from '../../../src/distributed/campaign/explore.ts'
import { allSites, type SiteSet, siteCount, sitesOf } from '../../../src/distributed/store/commit/sites.ts'
import { type E3pcLimits, E3pcRuns, type Mistake, undecided } from './e3pc-model.ts'
import { type Faults, isStuck, threePhaseModel } from './three-phase-model.ts'

const YES = [true, true, true]

describe('store/commit: three-phase', () => {
  const runs = (votes: readonly boolean[], faults: Faults): Exploration =>
    explore(threePhaseModel(votes, faults), world => (isStuck(world) ? 'somebody waits for ever' : null))

  it.each([
    [YES, { crashes: 2, restarts: 1 }],
    [[true, true, false], { crashes: 2, restarts: 2 }],
    [[...YES, true], { crashes: 2 }],
  ])('without partitions all agree, and nobody waits: votes %j, %j', (votes, faults) => {
    expect(runs(votes, faults)).toMatchObject({ isComplete: true, problem: null })
  })

  it('with a partition one side commits, and the other one aborts: the shortest run', () => {
    const { problem, trace } = runs(YES, { partitions: 1 })
    expect(`\n${[...trace, problem].join('\n')}\n`).toMatchInlineSnapshot(`
      "
      B hears from A: conflicts?
      C hears from A: conflicts?
      A hears from B: yes
      A hears from C: yes
      B hears from A: prepare
      A hears from B: ready
      a partition: AB and C
      A notices that it reaches AB
      C notices that it reaches C
      one site commits, another one aborts
      "
    `)
  })
})

describe('store/commit: E3PC', () => {
  /** Looks at every state, and from each lets every majority go on alone. */
  function runs(votes: readonly boolean[], limits: E3pcLimits): Exploration {
    const model = new E3pcRuns(votes, limits)
    const known = new Set<string>()
    const looked = new Set<string>()
    const majorities = Array.from({ length: 2 ** votes.length }, (_, set): SiteSet => set).filter(
      set => 2 * siteCount(set) > votes.length,
    )
    return explore(model, world => {
      // Most states differ only in their messages, which play no part here.
      const numbers = world.sites.join()
      if (looked.has(numbers)) return null
      looked.add(numbers)
      const sites = model.at(world)
      for (const set of majorities) {
        // What the others are makes no difference.
        const key = `${set} ${JSON.stringify([...sitesOf(set)].map(at => sites[at]!.kept))}`
        if (known.has(key)) continue
        known.add(key)
        const problem = undecided(sites, set)
        if (problem !== null) return problem
      }
      return null
    })
  }

  it.each([
    [[true, true], { rounds: 4 }],
    [YES, { rounds: 4 }],
    [[true, true, false], { rounds: 5 }],
    [[...YES, true], { rounds: 2 }],
    [[...YES, true, true], { rounds: 1 }],
  ])('all agree, and every connected majority can decide: votes %j, %j', (votes, limits) => {
    expect(runs(votes, limits)).toMatchObject({ isComplete: true, problem: null })
  })

  it('messages that the model leaves out change nothing', () => {
    const kept = (keepsAll: boolean): Set<string> => {
      const model = new E3pcRuns(YES, { rounds: 1, keepsAll })
      const found = new Set<string>()
      explore(model, world => {
        found.add(JSON.stringify(model.at(world).map(site => site.kept)))
        return null
      })
      return found
    }
    expect(kept(false)).toEqual(kept(true))
  })

  it('two sites survive the loss of none', () => {
    const model = new E3pcRuns([true, true], { rounds: 1 })
    const { problem } = explore(model, world => undecided(model.at(world), allSites(1)))
    expect(problem).toBe('A cannot decide while A are connected')
  })

  const mistakes: Readonly<Record<string, readonly [Mistake, votes?: readonly boolean[]]>> = {
    'a state that commits wins, however old its attempt is': [
      {
        message: message =>
          message.kind === 'state'
            ? { ...message, attempt: message.phase === 'pre-commit' ? 9 : -1 }
            : message,
      },
    ],
    'who follows a new coordinator still obeys the old one': [
      { site: site => ({ ...site, kept: { ...site.kept, elected: 0 } }) },
    ],
    'a crash forgets whom a site follows': [
      { crash: site => ({ ...site, kept: { ...site.kept, elected: 0 } }) },
    ],
    'a crash forgets the last attempt': [
      { crash: site => ({ ...site, kept: { ...site.kept, attempt: -1 } }) },
    ],
    'half of the sites are enough': [{ site: site => ({ ...site, quorum: site.count / 2 }) }, [...YES, true]],
  }

  it.each(Object.entries(mistakes))('is broken if %s', (_, [mistake, votes = YES]) => {
    const { problem } = explore(new E3pcRuns(votes, { rounds: 2, mistake }))
    expect(problem).toBe('one site commits, another one aborts')
  })
})
