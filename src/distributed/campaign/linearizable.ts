/**
 * Checks whether a history could have come from one object that does one operation at a time, each between its start
 * and its end (Herlihy and Wing 1990). The search is that of Wing and Gong, with Lowe's memoization: it places
 * operations one by one, and backtracks at dead ends.
 */
import type { Operation } from './history.ts'

/** The sequential specification of the operations. */
export interface SequentialModel<S> {
  /** The initial state. */
  readonly start: S
  /**
   * Applies one operation to a state.
   * @param operation - its `result` is undefined if unknown: any result fits
   * @returns the next state; undefined if the operation cannot have that result in `state`
   */
  step(state: S, operation: Operation): S | undefined
  /** Returns a key that is equal for equal states. */
  name(state: S): string
}

/** The model of a register with `read`, `write` and `cas` (compare-and-set). */
export const REGISTER: SequentialModel<unknown> = {
  start: null,
  step(state, { f, argument, result }) {
    if (f === 'write') return argument
    if (f === 'read') return result === undefined || result.value === state ? state : undefined
    const [expected, next] = argument as readonly [unknown, unknown]
    const isDone = expected === state
    if (result !== undefined && result.value !== isDone) return undefined
    return isDone ? next : state
  },
  name: state => JSON.stringify(state),
}

/** The model of a lock with `acquire` and `release`, which never has two holders. */
export const LOCK: SequentialModel<string> = {
  start: '',
  step(state, { f, process }) {
    if (f === 'acquire') return state === '' ? `${process}` : undefined
    return state === `${process}` ? '' : undefined
  },
  name: state => state,
}

/** The model of a counter, whose `add` returns the new total. */
export const COUNTER: SequentialModel<number> = {
  start: 0,
  step(state, { argument, result }) {
    const next = state + (argument as number)
    return result === undefined || result.value === next ? next : undefined
  },
  name: state => `${state}`,
}

/** The model of a resource that checks fencing tokens. After a token has been used, smaller tokens are not allowed. */
export const GUARDED: SequentialModel<number> = {
  start: 0,
  step: (state, { argument }) => ((argument as number) < state ? undefined : (argument as number)),
  name: state => `${state}`,
}

/**
 * Checks whether operations are linearizable with respect to a sequential model.
 * @returns null if the history is linearizable; otherwise the longest order found, and the operations that cannot
 * follow it
 */
export function findNoOrder<S>(
  operations: readonly Operation[],
  model: SequentialModel<S>,
): { readonly order: readonly Operation[]; readonly next: readonly Operation[] } | null {
  const visited = new Set<string>()
  const linearized = new Array<boolean>(operations.length).fill(false)
  const needed = operations.filter(({ result }) => result !== undefined).length
  const order: { at: number; state: S }[] = []
  let best: number[] = []
  let done = 0
  let state = model.start
  let from = 0
  while (done < needed) {
    const at = nextCandidate(operations, linearized, from)
    if (at === -1) {
      // Dead end: backtrack, and try the last operation in a later position.
      const last = order.pop()
      if (last === undefined)
        return { order: best.map(i => operations[i]!), next: candidates(operations, best) }
      linearized[last.at] = false
      if (operations[last.at]!.result !== undefined) done--
      state = last.state
      from = last.at + 1
      continue
    }
    from = at + 1
    const next = model.step(state, operations[at]!)
    if (next === undefined) continue
    linearized[at] = true
    const name = `${linearized.map(is => (is ? 1 : 0)).join('')} ${model.name(next)}`
    if (visited.has(name)) {
      linearized[at] = false
      continue
    }
    visited.add(name)
    order.push({ at, state })
    if (operations[at]!.result !== undefined) done++
    if (order.length > best.length) best = order.map(one => one.at)
    state = next
    from = 0
  }
  return null
}

/** Finds the next candidate at or after `from`: an operation that began before any unplaced one ended. */
function nextCandidate(
  operations: readonly Operation[],
  linearized: readonly boolean[],
  from: number,
): number {
  let end = Number.POSITIVE_INFINITY
  for (let i = 0; i < operations.length && operations[i]!.start < end; i++) {
    if (linearized[i]) continue
    if (i >= from) return i
    end = Math.min(end, operations[i]!.end)
  }
  return -1
}

function candidates(operations: readonly Operation[], order: readonly number[]): Operation[] {
  const linearized = operations.map((_, i) => order.includes(i))
  const found: Operation[] = []
  for (
    let at = nextCandidate(operations, linearized, 0);
    at !== -1;
    at = nextCandidate(operations, linearized, at + 1)
  )
    found.push(operations[at]!)
  return found
}
