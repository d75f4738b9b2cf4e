/**
 * Explores all reachable states breadth-first, by trying every move from every state. So the path found to a problem is
 * a shortest one.
 */

/** A possible event, described for users, and the resulting state. */
export type Move<S> = readonly [what: () => string, next: S]

export interface Model<S> {
  readonly initial: S
  /** Two states with the same key have the same future. */
  keyOf(state: S): string
  /** Returns the moves from a state. Must be deterministic, including their order. */
  moves(state: S): Iterable<Move<S>>
  /** @returns what is wrong with `state`, reached from `before`; null if nothing is */
  problemOf(state: S, before: S): string | null
}

export interface Exploration {
  readonly states: number
  /** Whether all states were visited. False if there were too many, or a problem stopped the search. */
  readonly isComplete: boolean
  readonly problem: string | null
  /** The moves that led to the problem. */
  readonly trace: readonly string[]
}

const STATES_MAX = 5_000_000

/** @param checkState - called once with each state; returns what is wrong */
export function explore<S>(
  model: Model<S>,
  checkState: (state: S) => string | null = () => null,
  statesMax = STATES_MAX,
): Exploration {
  const seen = new Set([model.keyOf(model.initial)])
  /** States not expanded yet, and how each was reached: its parent state and the move. */
  const states: (S | null)[] = [model.initial]
  const origins: number[] = [-1]
  const choices: number[] = [0]
  const pathTo = (at: number): number[] => (at === 0 ? [] : [...pathTo(origins[at]!), choices[at]!])
  const toResult = (problem: string | null, path: readonly number[], isComplete = false): Exploration => ({
    states: seen.size,
    isComplete,
    problem,
    trace: replay(model, path),
  })
  for (let at = 0; at < states.length; at++) {
    const state = states[at]!
    states[at] = null
    const found = checkState(state)
    if (found !== null) return toResult(found, pathTo(at))
    let choice = -1
    for (const [, next] of model.moves(state)) {
      choice++
      const key = model.keyOf(next)
      if (seen.has(key)) continue
      seen.add(key)
      const problem = model.problemOf(next, state)
      if (problem !== null) return toResult(problem, [...pathTo(at), choice])
      if (seen.size > statesMax) return toResult(null, [])
      states.push(next)
      origins.push(at)
      choices.push(choice)
    }
  }
  return toResult(null, [], true)
}

function replay<S>(model: Model<S>, path: readonly number[]): string[] {
  let state = model.initial
  return path.map(choice => {
    const [describe, next] = [...model.moves(state)][choice]!
    state = next
    return describe()
  })
}
