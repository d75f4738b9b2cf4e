/** The last phase of RPC's campaigns: the wire is lost for a while, returns with another delay, and the old clients must work. */
import { pick } from '../../src/lab/sim/fault-kinds.ts'
import type { Random } from '../../src/stack/base/prng.ts'
import type { CounterState } from './counter-service.ts'
import type { World } from './world.ts'

/** Calls that the phase may make. The campaign's `CounterState` needs room for them, after its own. */
export const SETTLING_CALLS = 10_000
const OUTAGE_MS_MAX = 200_000
const PAUSE_IN_OUTAGE_MS = 3_000

interface Settling {
  readonly world: World
  readonly state: CounterState
  readonly random: Random
  /** For each old client, a function that makes the call with this number, and rejects unless that succeeds. */
  readonly callers: readonly ((call: number) => Promise<unknown>)[]
  /** Longest one-way delay with which a fresh client works, in ms. */
  readonly delayMsMax: number
  readonly withinMs: number
  readonly pauseMs: number
}

/** @returns the problems */
export async function settle({
  world,
  state,
  random,
  callers,
  delayMsMax,
  ...bounds
}: Settling): Promise<string[]> {
  const first = state.effects.length - SETTLING_CALLS
  const succeeded = new Set<number>()
  let next = first
  const survivors = callers.map((caller, at) => ({
    name: `the client ${at + 1}`,
    async use(): Promise<void> {
      const call = next++
      await caller(call)
      succeeded.add(call)
    },
  }))
  const endMs = world.nowMs + random.below(OUTAGE_MS_MAX)
  const insist = async ({ use }: (typeof survivors)[number]): Promise<void> => {
    while (world.nowMs < endMs) await Promise.all([use().catch(() => {}), world.delay(PAUSE_IN_OUTAGE_MS)])
  }
  world.impair({ loss: '100%' })
  await world.outcome(Promise.all(survivors.map(insist)))
  const delay = `${Math.min(delayMsMax, pick(random, [1, 300, 1_000]))}ms`
  world.impair({ delay, jitter: '0ms', loss: '0%', duplicate: '0%', reorder: '0%' })
  const problems = await world.judgeRecovery(survivors, bounds)
  for (let call = first; call < next; call++) {
    const effects = state.effects[call]!
    if (!(effects <= 1) || (succeeded.has(call) && effects === 0))
      problems.push(`call ${call} had its effect ${effects} times`)
  }
  return problems
}
