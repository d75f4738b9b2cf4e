/** `putnext sim congestion`: compares congestion controls in virtual time. */

import { existsSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { runInNewContext } from 'node:vm'
import {
  type ControlComparison,
  comparisonSteps,
  DEFAULT_LINKS,
  FIGURES_STEPS,
} from '../../../lab/sim/share/compare.ts'
import { type ControlChoice, controlName } from '../../../lab/sim/share/run.ts'
import { findModuleFile, isModulePath } from '../../../node/modules/module-path.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { tableText } from '../../../stack/base/text/table.ts'
import type { CongestionControl } from '../../../stack/transport/congestion/control.ts'
import {
  CONGESTION_CONTROLS,
  CONGESTION_NAMES,
  controlTable,
  findCongestion,
  type KnownControls,
  optionsProblem,
} from '../../../stack/transport/congestion/controls.ts'
import { congestionPlot } from '../../bench/report/congestion-plot.ts'
import type { CommandRun } from '../command.ts'
import { EXIT_CHECK_FAILED, EXIT_DONE, UsageError } from '../exit-codes.ts'
import { loadControls } from './load-controls.ts'

/** Number of styles in the picture. */
const CONTROLS_MAX = 8
/** Time between two checks for Ctrl-C, in ms. */
const SLICE_MS = 200
/** Time after which one step counts as an endless loop, in ms. */
const STEP_MS_MAX = 30_000

export const simCongestion: CommandRun = async ({ args, out, signal }) => {
  const controls = await resolveControls(args.list('CONTROL'))
  const links = args.strings('link').length > 0 ? args.strings('link') : DEFAULT_LINKS
  const picture = args.string('picture')
  if (picture?.endsWith('.svg') === false)
    throw new UsageError('--picture writes SVG', 'end its name with .svg')
  if (picture !== undefined && !existsSync(dirname(picture)))
    throw new UsageError(`--picture: there is no folder ${dirname(picture)}`)
  const work = comparisonSteps(controls, {
    links,
    seconds: args.number('seconds'),
    seed: args.number('seed'),
  })
  let steps = 0
  const slice = (): ControlComparison | null => {
    for (const end = performance.now() + SLICE_MS; performance.now() < end; steps++) {
      const { done, value } = work.next()
      if (done) return value
    }
    return null
  }
  let result = withLoopTimeout(slice)
  for (; result === null; result = withLoopTimeout(slice)) {
    out.progress(
      `simulated ${Math.floor((100 * steps) / (FIGURES_STEPS * links.length * controls.length))} %`,
    )
    await setImmediate()
    if (signal.aborted) return undefined
  }
  out.progressDone()
  out.report(result, comparisonTable(result, out.columns))
  if (picture !== undefined) writeFileSync(picture, congestionPlot(result))
  out.note(picture === undefined ? 'to draw this, add --picture FILE.svg' : `wrote ${picture}`)
  return result.links.some(({ failures }) => failures.length > 0) ? EXIT_CHECK_FAILED : EXIT_DONE
}

function withLoopTimeout<T>(run: () => T): T {
  try {
    return runInNewContext('run()', { run }, { timeout: STEP_MS_MAX })
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error
    throw new StackError('ERR_MODULE_FAULT', 'the simulation does not advance', {
      hint: 'look for a loop with "putnext module check FILE", or choose a slower link',
    })
  }
}

/** @returns `text`. @throws UsageError if its options are wrong */
function checkControl(text: string, controls: KnownControls): string {
  const problem = optionsProblem(text, controls)
  if (problem !== null) throw new UsageError(problem)
  return text
}

/** @param written - the options behind the name of the control's file, such as `:g=0.5` */
function withInlineOptions(control: CongestionControl, written: string): ControlChoice {
  checkControl(control.name + written, controlTable([control]))
  const pairs = written.split(':').slice(1)
  return { control, options: Object.fromEntries(pairs.map(pair => pair.split(/=(.*)/))) }
}

/** CUBIC always takes part, as the yardstick. */
async function resolveControls(words: readonly string[]): Promise<ControlChoice[]> {
  const controls: ControlChoice[] = []
  const files = new Map<string, readonly CongestionControl[]>()
  for (const word of new Set(['cubic', ...words])) {
    const name = word.replace(/(:\w+=[^:]*)+$/, '')
    if (findCongestion(name) !== undefined) controls.push(checkControl(word, CONGESTION_CONTROLS))
    else if (isModulePath(name) || findModuleFile(name, '.') !== null) {
      if (!files.has(name)) files.set(name, await loadControls(name))
      for (const control of files.get(name)!)
        controls.push(withInlineOptions(control, word.slice(name.length)))
    } else
      throw new UsageError(
        `no congestion control is named "${name}"`,
        `give a file, or one of ${CONGESTION_NAMES.join(', ')}`,
      )
  }
  const twice = controls.map(controlName).find((name, i, names) => names.indexOf(name) < i)
  if (twice !== undefined) throw new UsageError(`two controls are named ${twice}`, 'rename one')
  if (controls.length > CONTROLS_MAX) throw new UsageError(`at most ${CONTROLS_MAX} controls, with cubic`)
  return controls
}

function comparisonTable({ links }: ControlComparison, width: number): string {
  const head = ['  control', 'Mbit/s', 'RTT ms', 'p95 ms', 'resent', 'fairness', 'beside cubic']
  const tables = links.map(({ link, results, failures }) => {
    const rows = results.map(one => [
      `  ${one.control}`,
      (one.bitsPerSecond / 1e6).toFixed(2),
      one.rttMs.toFixed(1),
      one.rtt95Ms.toFixed(1),
      `${(100 * one.retransmitted).toFixed(1)} %`,
      one.fairness.toFixed(2),
      `${Math.round(100 * one.shareBesideCubic)} %`,
    ])
    const failed = failures.map(({ control, problem }) => `  ${control} FAILED: ${problem}`)
    return [link, tableText([head, ...rows], width), ...failed].join('\n')
  })
  return tables.join('\n\n')
}
