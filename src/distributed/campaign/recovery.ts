/**
 * The last phase of a campaign, which TigerBeetle's simulator calls liveness mode. Its law: once the world has settled,
 * perhaps in a new state, a system that lived through the faults works as well as one that is started fresh there.
 * So it is judged by the clients, connections, watches and members that it already had, never by new ones.
 */
import type { World } from '../../lab/sim/world.ts'

/** A client, connection, watch or member that lived through the faults. */
export interface Survivor {
  /** Its name in a problem, such as "the watch of anna". */
  readonly name: string
  /** Uses it once. Throws or rejects with the reason if it does not do its job. */
  use(): unknown
  /** Present if some errors end it for good, and its documentation asks the owner for a new one then. */
  readonly replacement?: {
    isAskedBy(error: unknown): boolean
    /** Makes the new one, which later uses must take. It is called again if it fails. */
    make(): unknown
  }
}

export interface RecoveryBounds {
  /** Virtual time in which each survivor must work again, in ms. Choose one that a fresh system keeps. */
  readonly withinMs: number
  /** Pause between two uses of a survivor, in ms. */
  readonly pauseMs: number
}

/** Uses in a row that must succeed. One alone might be answered from a cache, or fall between two elections. */
const USES_IN_A_ROW = 3

type Time = Pick<World, 'nowMs' | 'delay' | 'until'>

/**
 * Uses all survivors side by side, and lets time pass until each has worked {@link USES_IN_A_ROW} times in a row. The
 * first of these uses must end within the bound, and none may take longer than the bound.
 * @returns one problem for each survivor that did not recover
 */
export async function judgeRecovery(
  world: Time,
  survivors: readonly Survivor[],
  bounds: RecoveryBounds,
): Promise<string[]> {
  const verdicts = Promise.all(survivors.map(survivor => judgeOne(world, survivor, bounds)))
  const problems = await world.until(verdicts, (USES_IN_A_ROW + 1) * (bounds.withinMs + bounds.pauseMs))
  return problems.filter(problem => problem !== null)
}

async function judgeOne(
  world: Time,
  survivor: Survivor,
  { withinMs, pauseMs }: RecoveryBounds,
): Promise<string | null> {
  const { name, replacement } = survivor
  const endMs = world.nowMs + withinMs
  let hasEnded = false
  let hasWorked = false
  let lastError: string | null = null
  const attempt = async (): Promise<void> => {
    if (hasEnded) await replacement?.make()
    hasEnded = false
    await survivor.use()
  }
  for (let successes = 0; ; await world.delay(pauseMs)) {
    const limitMs = successes === 0 ? endMs - world.nowMs : withinMs
    const outcome = await Promise.race([
      attempt().then(
        () => 'worked' as const,
        (error: unknown) => ({ error }),
      ),
      world.delay(limitMs).then(() => 'pending' as const),
    ])
    if (outcome === 'worked') {
      hasWorked = true
      if (++successes === USES_IN_A_ROW) return null
      continue
    }
    successes = 0
    if (outcome !== 'pending') {
      lastError = outcome.error instanceof Error ? outcome.error.message : String(outcome.error)
      hasEnded ||= replacement?.isAskedBy(outcome.error) === true
      if (world.nowMs + pauseMs < endMs) continue
    }
    const failure = hasWorked ? 'does not keep working after' : 'does not work again within'
    return `${name} ${failure} ${withinMs / 1_000} s: ${lastError ?? 'a call neither succeeds nor fails'}`
  }
}
