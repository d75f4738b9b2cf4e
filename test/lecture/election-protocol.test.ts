// @module-tag heavy
/** Election by nomination among three members, in every run that there is within bounds. */
import { describe, expect, it } from 'vitest'
import { type Exploration, explore } from '../../src/distributed/campaign/explore.ts'
import * as core from '../../src/distributed/lecture/election/election.ts'
import {
  allSites,
  type SiteSet,
  setOf,
  siteCount,
  sitesOf,
} from '../../src/distributed/store/commit/sites.ts'
import { type ElectionLimits, ElectionRuns, type Mistake, undecided } from './election-model.ts'

/** Looks at every state, and from each lets every majority go on alone. */
function runs(count: number, limits: ElectionLimits): Exploration {
  const model = new ElectionRuns(count, limits)
  const known = new Set<string>()
  const looked = new Set<string>()
  const majorities = Array.from({ length: 2 ** count }, (_, set): SiteSet => set).filter(
    set => 2 * siteCount(set) > count,
  )
  return explore(model, world => {
    // Most states differ only in their messages, which play no part here.
    const numbers = world.members.join()
    if (looked.has(numbers)) return null
    looked.add(numbers)
    const members = model.at(world)
    for (const set of majorities) {
      const key = `${set} ${JSON.stringify([...sitesOf(set)].map(at => members[at]!.kept))}`
      if (known.has(key)) continue
      known.add(key)
      const problem = undecided(members, set)
      if (problem !== null) return problem
    }
    return null
  })
}

const ALONE = { rounds: 3, crashes: allSites(3), isAlone: true }

describe('lecture/election: every run', () => {
  it.each([
    [2, { rounds: 3, crashes: allSites(3) }],
    [3, { rounds: 1, crashes: allSites(3) }],
    [3, { rounds: 2, crashes: 0 }],
    [3, ALONE],
    [3, { rounds: 4, crashes: 0, isAlone: true }],
  ])('%i members never have two winners, and every connected majority can elect one: %j', (count, limits) => {
    expect(runs(count, limits)).toMatchObject({ isComplete: true, problem: null })
  })

  it('messages that the model leaves out change nothing', () => {
    const kept = (keepsAll: boolean): Set<string> => {
      const model = new ElectionRuns(3, { rounds: 1, crashes: allSites(3), keepsAll })
      const found = new Set<string>()
      explore(model, world => {
        found.add(JSON.stringify(model.at(world).map(member => member.kept)))
        return null
      })
      return found
    }
    expect(kept(false)).toEqual(kept(true))
  })

  it('one of two members elects nobody', () => {
    const model = new ElectionRuns(2, { rounds: 1, crashes: 0 })
    const { problem } = explore(model, world => undecided(model.at(world), allSites(1)))
    expect(problem).toBe('A cannot decide while A are connected')
  })

  const forgets = (what: Partial<core.ElectionRecord>): Mistake => ({
    crash: member => ({ ...member, kept: { ...member.kept, ...what } }),
  })
  const LATE = { keepsAll: true }
  const mistakes: Readonly<Record<string, readonly [Mistake, Partial<ElectionLimits>?, count?: number]>> = {
    'a crash forgets which nomination a member acknowledged': [
      forgets({ acknowledged: null }),
      { rounds: 1, isAlone: false },
    ],
    'a crash forgets to what a member agreed': [forgets({ agreed: null })],
    'an acknowledgment does not tell to what a member agreed': [
      {
        message: message => (message.kind === 'acknowledge' ? { ...message, agreed: null } : message),
      },
    ],
    'the first announcement that somebody agreed to counts, not the last': [
      {
        message: message =>
          message.kind === 'acknowledge' && message.agreed !== null
            ? { ...message, agreed: { ...message.agreed, round: 9 - message.agreed.round } }
            : message,
      },
    ],
    'a member still agrees to announcements of an earlier round': [{ receive: agreeLate }, LATE],
    'a member that started again announces once more in the same round': [
      { crash: member => ({ ...member, isResting: false }) },
      { ...LATE, crashes: setOf(1) },
    ],
    'half of the members are enough': [
      { member: member => ({ ...member, quorum: member.count / 2 }) },
      {},
      2,
    ],
  }

  it.each(Object.entries(mistakes))('there are two winners if %s', (_, [mistake, limits, count = 3]) => {
    const { problem } = explore(new ElectionRuns(count, { ...ALONE, ...limits, mistake }))
    expect(problem).toBe('there are two winners')
  })
})

const agreeLate: typeof core.receive = (member, envelope) => {
  const { message } = envelope
  const { round } = member.kept
  if (message.kind !== 'announce' || message.round >= round) return core.receive(member, envelope)
  const before = { ...member, kept: { ...member.kept, round: message.round } }
  const { site, sendAfterSync } = core.receive(before, envelope)
  return { site: { ...site, kept: { ...site.kept, round } }, sendAfterSync }
}
