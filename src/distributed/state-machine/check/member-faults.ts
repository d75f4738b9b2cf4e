/** What befalls the members of a run besides a lab's faults: hung disks, wrong clocks, clean stops and new code. */
import { chance, logUniform, pick } from '../../../lab/sim/fault-kinds.ts'
import type { World } from '../../../lab/sim/world.ts'
import type { Random } from '../../../stack/base/prng.ts'
import type { StateMachine } from '../definition.ts'
import { MEMBERS, type SimulatedMembers } from './members.ts'

/** A member notices a hung disk after 3 s. */
const HANGS_MS = [200, 1_000, 3_500, 5_000]
const MINUTE_MS = 60_000
/** A wrong clock is off by an hour to ten years. */
const CLOCK_ERROR_MINUTES = [60, 10 * 365 * 24 * 60] as const
/** Most time between the restarts of two members. The operator does not wait for the first to be back. */
const ROLL_STEP_MS_MAX = 700

export class MemberFaults {
  count = 0
  /** The members that get a wrong clock. */
  readonly wrongClocks = new Set<string>()
  private readonly world: World
  private readonly members: SimulatedMembers
  private readonly random: Random

  constructor(world: World, members: SimulatedMembers, random: Random) {
    this.world = world
    this.members = members
    this.random = random
  }

  /** Plans faults that begin within `ms` after `fromMs`. Disks resume by then, and clocks may stay wrong. */
  plan(fromMs: number, ms: number): void {
    const { world, members, random } = this
    const endMs = fromMs + ms
    if (chance(random, 0.5))
      this.injectAt(fromMs + random.below(ms / 2), name => {
        const { disk } = world.machine(name)
        disk.hang()
        world.at(Math.min(endMs, world.nowMs + pick(random, HANGS_MS)), () => disk.resume())
      })
    if (chance(random, 0.5))
      this.injectAt(fromMs + random.below(ms / 2), name => {
        const machine = world.machine(name)
        machine.wallErrorMs = pick(random, [1, -1]) * logUniform(random, ...CLOCK_ERROR_MINUTES) * MINUTE_MS
        this.wrongClocks.add(name)
        // A member distrusts a step of its clock, but not the time at its start.
        if (chance(random, 0.5)) members.restart(name)
        if (chance(random, 0.5)) world.at(endMs - random.below(ms / 2), () => (machine.wallErrorMs = 0))
      })
    if (chance(random, 0.5)) this.injectAt(fromMs + random.below(ms), name => members.restart(name))
    if (chance(random, 0.1))
      for (const name of MEMBERS) this.injectAt(fromMs + ms / 2, () => members.restart(name))
  }

  /** Plans a rolling restart, which begins and ends within `ms` after `fromMs`. */
  planRollingRestart(release: StateMachine, fromMs: number, ms: number): void {
    const { random } = this
    const left = [...MEMBERS]
    let atMs = fromMs + random.below(ms - MEMBERS.length * ROLL_STEP_MS_MAX)
    for (; left.length > 0; atMs += random.below(ROLL_STEP_MS_MAX)) {
      const [name] = left.splice(random.below(left.length), 1)
      this.injectAt(atMs, () => this.members.restart(name!, release))
    }
  }

  /** @param harm - gets the leader in half of the cases, and otherwise any member */
  private injectAt(atMs: number, harm: (name: string) => void): void {
    const { members, random } = this
    this.count++
    this.world.at(atMs, () => harm((chance(random, 0.5) && members.leaders[0]) || pick(random, MEMBERS)))
  }
}
