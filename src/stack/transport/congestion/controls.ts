/** Congestion controls by the names that settings use, such as `cubic:beta=0.8`: those built in, and those of one stack. */
import { type ErrorCode, StackError } from '../../base/errors.ts'
import { readNamedOptions, withoutOptions } from '../../base/named-options.ts'
import { thrownMessage } from '../../base/user-code.ts'
import { refusePromise } from '../../checks/runner.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { bbr } from './bbr.ts'
import type { CongestionControl } from './control.ts'
import { tunableCubic } from './cubic.ts'
import { newreno } from './newreno.ts'

/** The part of a control that is needed to check a setting. */
export type ControlOutline = Pick<CongestionControl, 'name' | 'options' | 'checkOptions'>

export type KnownControls<Control = ControlOutline> = ReadonlyMap<string, Control>

/** The built-in controls, and `own`. */
export const controlTable = (own: readonly CongestionControl[] = []): Map<string, CongestionControl> =>
  new Map([tunableCubic, newreno, bbr, ...own].map(control => [control.name, control]))

export const CONGESTION_CONTROLS: KnownControls<CongestionControl> = controlTable()

/** A control's name, and any options behind it. */
export type CongestionName = string

export const CONGESTION_NAMES: readonly CongestionName[] = [...CONGESTION_CONTROLS.keys()]

/** Looks up a built-in control by its bare name. Also accepts `reno`, Linux's name for NewReno. */
export const findCongestion = (name: unknown): CongestionName | undefined =>
  name === 'reno' ? 'newreno' : CONGESTION_NAMES.find(known => known === name)

/** Linux's name for a control. */
export const kernelName = (congestion: string): string => (congestion === 'newreno' ? 'reno' : congestion)

/** Finds the control that a setting names, whatever its options. */
export function findControl<Control>(text: string, controls: KnownControls<Control>): Control | undefined {
  const name = controls.has(text) ? text : withoutOptions(text)
  return controls.get(name === 'reno' ? 'newreno' : name)
}

/** @throws StackError `code` if the control lacks an option that `text` sets, or refuses a value */
export function parseControlOptions(
  control: ControlOutline,
  text: string,
  code: ErrorCode = 'ERR_BAD_ARGUMENT',
): object {
  const owner = `the congestion control ${control.name}`
  let options: object
  try {
    options = readNamedOptions(text, control.options ?? {}, owner, code)
  } catch (error) {
    // Programs and the checks of files show only the message.
    const { message, hint } = error as StackError
    throw new StackError(code, hint ? `${message}; ${hint}` : message)
  }
  try {
    if (refusePromise('congestion', control, 'checkOptions', control.checkOptions?.(options)) !== undefined)
      throw new Error('checkOptions has to throw or return nothing')
  } catch (cause) {
    throw new StackError(code, `${owner} refuses its options: ${thrownMessage(cause)}`, { cause })
  }
  return options
}

/**
 * Checks a setting from outside.
 * @returns the setting to store; undefined if it names no control
 * @throws StackError as {@link parseControlOptions} does
 */
export function readCongestion(
  value: unknown,
  controls: KnownControls,
  code?: ErrorCode,
): CongestionName | undefined {
  if (typeof value !== 'string') return undefined
  const control = findControl(value, controls)
  if (control === undefined) return undefined
  parseControlOptions(control, value, code)
  return findCongestion(value) ?? value
}

/** @returns the reason why {@link readCongestion} refuses the options of `text`; null if it does not */
export function optionsProblem(text: string, controls: KnownControls): string | null {
  try {
    readCongestion(text, controls)
    return null
  } catch (error) {
    return thrownMessage(error)
  }
}

/** Exact echoes and ECT(1) make no sense without ECN, so each implies the need. */
export const needsEcn = (control: CongestionControl | undefined): boolean =>
  control?.needsEcn ?? (control?.exactEcn === true || control?.ect1 === true)

const tables = new WeakMap<Runtime, Map<string, CongestionControl>>()

export function congestionControlsOf(runtime: Runtime): Map<string, CongestionControl> {
  if (!tables.has(runtime)) tables.set(runtime, controlTable())
  return tables.get(runtime)!
}
