/** Checks a congestion control from outside, and makes it known to a stack. */
import { StackError } from '../../base/errors.ts'
import { defaultsProblem } from '../../base/named-options.ts'
import { recordSite } from '../../base/user-code.ts'
import { clearReplacedFailures } from '../../checks/code-failure.ts'
import { frozenCopy, refusal } from '../../checks/definition.ts'
import { KINDS } from '../../checks/kinds.ts'
import type { Runtime } from '../../streams/runtime.ts'
import type { CongestionControl } from './control.ts'
import { congestionControlsOf, findCongestion } from './controls.ts'

const SWITCHES = ['ownsWindow', 'lazy', 'exactEcn', 'needsEcn', 'ect1'] as const

/** Checks that the hooks and switches of a control fit together. */
function findControlProblem(control: CongestionControl): string | null {
  const wrong = SWITCHES.find(key => control[key] !== undefined && typeof control[key] !== 'boolean')
  if (wrong !== undefined) return `needs a boolean for ${wrong}`
  const { ownsWindow, lazy, grow, ssthresh, ack, lost } = control
  if (lazy && (ack || lost)) return 'cannot be lazy and have ack or lost'
  if (ownsWindow)
    return ack && !grow && !ssthresh ? null : 'owns the window: it needs ack, and no grow or ssthresh'
  return ssthresh && (grow || ack) ? null : 'needs ssthresh and one of grow and ack, or ownsWindow and ack'
}

/**
 * Returns a frozen copy that a node can load.
 * @throws StackError `ERR_BAD_ARGUMENT`, naming what is wrong
 * @example
 * ```js
 * import { defineCongestionControl, newreno } from 'putnext/congestion'
 *
 * console.log(defineCongestionControl({ ...newreno, name: 'gentle', ssthresh: flow => 0.9 * flow.cwnd }).name)
 * ```
 * Output:
 * ```text
 * gentle
 * ```
 */
export function defineCongestionControl<State, Options extends object = object>(
  control: CongestionControl<State, Options>,
): CongestionControl<State, Options> {
  return recordSite(checkedControl(control), defineCongestionControl)
}

/** As {@link defineCongestionControl}, for a control that was defined elsewhere. */
export function checkedControl<State, Options extends object>(
  control: CongestionControl<State, Options>,
): CongestionControl<State, Options> {
  const copy = frozenCopy(KINDS.congestion, control, 'congestion')
  const problem = findControlProblem(copy as CongestionControl) ?? defaultsProblem(copy.options)
  if (problem === null) return copy
  throw refusal(KINDS.congestion, copy.name, `it ${problem}`)
}

/** Whether a value came from {@link defineCongestionControl}, of any copy of Putnext. */
export const isCongestionControl = (value: unknown): value is CongestionControl =>
  (value as { kind?: unknown } | null)?.kind === 'congestion'

/** Adds or replaces a control of a stack. Connections that have state of an earlier one keep it. */
export function registerCongestionControl(runtime: Runtime, given: CongestionControl): void {
  const control = checkedControl(given)
  if (findCongestion(control.name) !== undefined)
    throw new StackError('ERR_ADDR_IN_USE', `"${control.name}" is built in: give the control another name`)
  congestionControlsOf(runtime).set(control.name, control)
  clearReplacedFailures(runtime, 'congestion', control)
}
