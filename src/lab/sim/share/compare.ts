/** Compares congestion controls on each of some links: alone, among their own kind, and beside CUBIC. */
import { StackError } from '../../../stack/base/errors.ts'
import { jainIndex } from '../../base/jain-index.ts'
import {
  type FlowsOptions,
  finished,
  flowSteps,
  type MeasuredFlow,
  RUN_SECONDS,
  RUN_STEPS,
  readLink,
  type Stepwise,
} from './flows.ts'
import { type ControlChoice, controlName } from './run.ts'

export const DEFAULT_LINKS: readonly string[] = [
  'rate=10mbit delay=20ms limit=15ms',
  'rate=10mbit delay=20ms limit=120ms',
  'rate=10mbit delay=20ms limit=40ms loss=1%',
  'rate=10mbit delay=20ms queue=fq_codel ecn=true',
  'rate=4mbit delay=100ms limit=200ms',
]

export interface ControlFigures extends MeasuredFlow {
  /** Rates of three flows of this control on the link, in bits per second, and Jain's index of them. */
  readonly together: readonly number[]
  readonly fairness: number
  /** The control's part of the throughput beside one flow of CUBIC; 0.5 is fair. */
  readonly shareBesideCubic: number
}

export interface LinkComparison {
  readonly link: string
  readonly results: ControlFigures[]
  /** Controls that fell back to CUBIC or lost a connection. They have no results on this link. */
  readonly failures: { readonly control: string; readonly problem: string }[]
}

/** The results of comparing congestion control algorithms, for each simulated link. */
export interface ControlComparison {
  readonly version: 1
  readonly seed: number
  readonly seconds: number
  readonly controls: readonly string[]
  /**
   * One entry for each link, with its `link`, `results` and `failures`. A result is a `MeasuredFlow` of one flow alone.
   * It also has the rates of three such flows in `together`, their Jain's index in `fairness`, and `shareBesideCubic`.
   * A control that fell back to CUBIC or lost a connection has no result, but a failure with `control` and `problem`.
   */
  readonly links: readonly LinkComparison[]
}

/** Options of {@link compareCongestionControls}. */
export interface ControlComparisonOptions extends Pick<FlowsOptions, 'seconds' | 'seed'> {
  readonly links?: readonly string[]
}

/** Steps for one control on one link. */
export const FIGURES_STEPS = 3 * RUN_STEPS

function* measureControl(
  control: ControlChoice,
  plan: Omit<FlowsOptions, 'controls'>,
): Stepwise<ControlFigures> {
  const rate = ({ bitsPerSecond }: MeasuredFlow): number => bitsPerSecond
  const [solo] = yield* flowSteps({ ...plan, controls: [control] })
  const competing = (yield* flowSteps({ ...plan, controls: [control, control, control] })).map(rate)
  const [cubic = 0, own = 0] = (yield* flowSteps({ ...plan, controls: ['cubic', control] })).map(rate)
  return {
    ...solo!,
    together: competing,
    fairness: jainIndex(competing) ?? 0,
    shareBesideCubic: own && own / (own + cubic),
  }
}

export function* comparisonSteps(
  controls: readonly ControlChoice[],
  { links = DEFAULT_LINKS, seconds = RUN_SECONDS, seed = 1 }: ControlComparisonOptions,
): Stepwise<ControlComparison> {
  for (const link of links) readLink(link)
  const compared = links.map((link): LinkComparison => ({ link, results: [], failures: [] }))
  for (const { link, results, failures } of compared)
    for (const control of controls)
      try {
        results.push(yield* measureControl(control, { link, seconds, seed }))
      } catch (error) {
        if (!(error instanceof StackError) || error.code !== 'ERR_MODULE_FAULT') throw error
        failures.push({ control: controlName(control), problem: error.message })
      }
  return { version: 1, seed, seconds, controls: controls.map(controlName), links: compared }
}

/**
 * Compares congestion control algorithms on simulated links. Each algorithm runs alone, against itself and against
 * CUBIC. The same arguments give the same result.
 * @throws StackError for an invalid link or an unknown name
 */
export const compareCongestionControls = (
  controls: readonly ControlChoice[],
  options: ControlComparisonOptions = {},
): ControlComparison => finished(comparisonSteps(controls, options))
