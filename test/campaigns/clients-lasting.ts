/** The faults of the clients' campaign that last: the world settles with other delays, wrong clocks, or a lost link. */
import type { InprocLab } from '../../src/entry/lab.ts'
import {
  chance,
  clockStep,
  type Fault,
  formatFault,
  permanentCut,
  permanentDelay,
  pick,
} from '../../src/lab/sim/fault-kinds.ts'
import type { LabLink } from '../../src/lab/topology/topology.ts'
import type { Random } from '../../src/stack/base/prng.ts'
import { type ClientSite, DESK, type Layout } from './clients-site.ts'

const DAY_MS = 86_400_000
/** Longest time for which a clock is wrong before its correction, in ms. */
const WRONG_MS = 3_000

/** The links whose delays may change, each with its longest one. */
function delaysOf({ topology }: InprocLab, layout: Layout): (readonly [LabLink, number])[] {
  return topology.links.flatMap(link => {
    const [one, other] = link.ends.map(({ node }) => node)
    const roundTripMs = one === DESK ? layout.roundTripMs[other!] : layout.memberRoundTripMs
    return roundTripMs === undefined ? [] : [[link, Math.floor(roundTripMs / 2)] as const]
  })
}

/** The worst that {@link LastingFaults} does to links and clocks, as events. */
export const worstWorld = (lab: InprocLab, layout: Layout): string[] => [
  ...delaysOf(lab, layout).map(([{ name }, ms]) => `impair ${name} delay=${ms}ms`),
  ...(layout.hasTrust ? [] : lab.names).map(
    (name, at) => `clock ${name} wall=${at % 2 ? '' : '-'}${DAY_MS}ms`,
  ),
]

export class LastingFaults {
  /** The two members between which a link is lost; none if all links work. */
  apart: readonly string[] = []
  private readonly site: ClientSite
  private readonly random: Random
  private readonly note: (text: string) => void

  constructor(site: ClientSite, random: Random, note: (text: string) => void) {
    this.site = site
    this.random = random
    this.note = note
  }

  private async play(fault: Fault): Promise<void> {
    this.note(formatFault(fault))
    await this.site.lab.happen(formatFault(fault))
  }

  /** Perhaps changes all delays, and steps a clock. */
  async next(): Promise<void> {
    const { site, random } = this
    if (site.layout.memberRoundTripMs > 0 && chance(random, 0.5))
      for (const [link, ms] of delaysOf(site.lab, site.layout))
        await this.play(permanentDelay(random, link, ms))
    if (chance(random, 0.3)) await this.stepClock()
  }

  private async stepClock(): Promise<void> {
    const { site, random } = this
    const { step, correction } = clockStep(random, pick(random, site.lab.names), DAY_MS)
    await this.play(step)
    // No certificate is valid by a clock that stays far off.
    if (!site.layout.hasTrust && chance(random, 0.7)) return
    await site.world.run(random.below(WRONG_MS))
    await this.play(correction)
  }

  /** Loses a link between two members, unless one is dead. No member may die afterwards, or no majority would be left. */
  async loseLink(): Promise<void> {
    const { members, lab } = this.site
    if (!members.every(name => this.site.isUp(name))) return
    const spare = lab.topology.links.filter(({ ends }) => ends.every(({ node }) => members.includes(node)))
    const cut = permanentCut(this.random, spare)
    this.apart = spare.find(({ name }) => name === cut.targets[0])!.ends.map(({ node }) => node)
    await this.play(cut)
  }
}
