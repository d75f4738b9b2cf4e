/** `lab sweep`. */

import { release, type } from 'node:os'
import { join } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { moduleFilesOf } from '../../../lab/file/module-files.ts'
import { equalPathsNote } from '../../../lab/file/routes/equal-paths.ts'
import { isInside, needsUserNamespace, runInNewUserNamespace } from '../../../lab/netns/privileges.ts'
import { passUplinkSubnet } from '../../../lab/netns/uplink.ts'
import { parseSeeds } from '../../../lab/sim/seeds.ts'
import { refuseIgnored, withIgnored } from '../../../lab/topology/ignored.ts'
import { capabilitiesOf } from '../../../lab/topology/mode.ts'
import type { Topology } from '../../../lab/topology/topology.ts'
import { VERSION } from '../../../node/base/version.ts'
import type { Features } from '../../../node/features.ts'
import { counted } from '../../../stack/base/text/quantities.ts'
import { readTextFile } from '../../../stack/host/file/text-file.ts'
import { availableCpus } from '../../../stack/host/process/resource-limits.ts'
import { FORMATS, RECORD_VERSION, SweepFolder, type SweepRecord } from '../../sweep/folder.ts'
import { SweepInputs } from '../../sweep/inputs.ts'
import { hashOfBuild } from '../../sweep/named-inputs.ts'
import { formatCombination, planSweep, type SweepPlan } from '../../sweep/plan.ts'
import { SweepPlots } from '../../sweep/plots.ts'
import { type SweepSummary, writeResults } from '../../sweep/results.ts'
import type { SweepRow } from '../../sweep/rows.ts'
import { runSweep } from '../../sweep/run-sweep.ts'
import { SavedInputs } from '../../sweep/saved-inputs.ts'
import { type LabRunner, SimRunner } from '../../sweep/sim-runner.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { EXIT_CHECK_FAILED, EXIT_DONE, EXIT_FAILED, UsageError } from '../exit-codes.ts'
import type { Output } from '../output.ts'
import { verdictRules } from '../verdict.ts'
import { parseVariables } from './set-option.ts'
import { checkPlayable, inNamespaces, inThisProcess, realTimeRunner } from './sweep-real-time.ts'
import { tryLab } from './sweep-trial.ts'

export const labSweep: CommandRun = async invocation => {
  const { args, out, signal } = invocation
  const path = args.string('output')
  if (!path) throw new UsageError('a sweep needs a folder for its results', 'name one, as -o results')
  const seeds = args.string('seeds') ?? '1-5'
  const plan = planSweep(parseVariables(args.strings('set')), parseSeeds(seeds, '--seeds '))
  const besides = new Map<string, SweepRow[]>()
  for (const file of args.strings('beside')) {
    const { parseCsv } = await import('../../sweep/csv-rows.ts')
    besides.set(file, parseCsv(file, readTextFile(file)))
  }
  for (const [file, rows] of besides) new SweepPlots(plan).checkOverlay(file, rows)
  const rules = verdictRules(invocation)
  const features = await invocation.host.features()
  const inputs = readInputs(features, invocation)
  const first = await checkAll(plan, inputs, invocation)
  const { mode } = first
  const { hasVirtualTime, hasNodeProcesses } = capabilitiesOf(first)
  if (!hasVirtualTime && args.number('jobs') !== undefined)
    throw new UsageError('in real time, runs would disturb each other', 'leave --jobs out, or use --mode sim')
  if (!hasVirtualTime && !hasNodeProcesses && inputs.hasScripts)
    throw new UsageError(
      `in mode ${mode}, the variables of your modules would pass from run to run`,
      'use --mode sim or --mode netns',
    )
  passUplinkSubnet(first)
  if (needsUserNamespace(first)) {
    out.handOver()
    return await runInNewUserNamespace(signal)
  }
  const versions = { putnext: VERSION, node: process.versions.node, kernel: `${type()} ${release()}` }
  const values = Object.entries(plan.values)
  const record: SweepRecord = {
    version: RECORD_VERSION,
    formats: FORMATS,
    ...versions,
    build: hashOfBuild(),
    mode,
    seeds,
    values,
    ...inputs.hashes(),
  }
  const folder = await SweepFolder.open(path, record, plan.runs)
  try {
    const saved = new SavedInputs(folder, inputs.directory)
    saved.add(inputs.namedInputs)
    await runSweep({
      plan,
      inputs,
      folder,
      saved,
      runners: makeRunners(features, first, path, invocation),
      signal,
      onFinished: showProgress(plan, folder, out),
    })
    const overridden = first.acceptsIgnored ? undefined : inputs.findOverriddenVariables(plan.values)
    return report(await writeResults(folder, plan, record, besides, rules, overridden), path, out)
  } finally {
    await folder.close()
  }
}

function makeRunners(
  features: Features,
  lab: Topology,
  folder: string,
  { args, out }: Invocation,
): LabRunner[] {
  const { hasVirtualTime, hasNamespaces } = capabilitiesOf(lab)
  if (!hasVirtualTime)
    return [realTimeRunner(features, hasNamespaces ? inNamespaces : inThisProcess, folder, out)]
  const length = args.number('jobs') ?? availableCpus()
  return Array.from({ length }, () => new SimRunner(args.required('FILE')))
}

function readInputs(features: Features, { args, out }: Invocation): SweepInputs {
  const [file, mode] = [args.required('FILE'), args.string('mode')]
  const warned = new Set<string>()
  const warn = (text: string): void => {
    if (!warned.has(text) && !isInside()) out.warn(text)
    warned.add(text)
  }
  return new SweepInputs(features, file, { warn, ...(mode === undefined ? {} : { mode }) })
}

/** Checks each combination as `lab up --dry-run` does. @returns the first lab */
async function checkAll(plan: SweepPlan, inputs: SweepInputs, invocation: Invocation): Promise<Topology> {
  const { args, out, signal } = invocation
  let first: Topology | undefined
  const warnings = new Set<string>()
  const file = args.required('FILE')
  await using thread = new SimRunner(file)
  const features = await invocation.host.features()
  for (const combination of plan.combinations) {
    const done = out.waiting(`checking ${formatCombination(combination)}`)
    try {
      const topology = inputs.labOf(combination)
      refuseIgnored(topology)
      const note = first === undefined && !isInside() ? equalPathsNote(topology) : null
      if (note !== null) out.note(note)
      first ??= topology
      if (topology.mode !== first.mode)
        throw new UsageError('the mode differs', 'run a separate sweep for each mode')
      // As in a run, the user's code must start fresh, and must not write to the command's stdout.
      const hasCode = inputs.hasScripts || moduleFilesOf(features, topology).length > 0
      for (const text of await (hasCode
        ? thread.check(topology, signal)
        : tryLab(features, file, topology))) {
        if (!warnings.has(text)) out.warn(text)
        warnings.add(text)
      }
      if (!capabilitiesOf(topology).hasVirtualTime) checkPlayable(features, topology)
    } catch (error) {
      // An interruption ends the thread, which is no mistake in the lab.
      await nextTurn(null, { signal })
      if (error instanceof Error && plan.combinations.length > 1)
        error.message = `with ${formatCombination(combination)}: ${error.message}`
      throw error
    } finally {
      done()
    }
    await nextTurn(null, { signal })
  }
  refuseIgnored(withIgnored(first!, inputs.findUnusedVariables(plan.values)))
  return first!
}

/** @returns a function to call after each run */
function showProgress({ runs }: SweepPlan, folder: SweepFolder, out: Output): () => void {
  const [before, startMs] = [folder.finished, performance.now()]
  if (before > 0) out.note(`${folder.path} has ${before} of ${counted(runs, 'run')} already`)
  if (before < runs) out.progress(`${before} of ${counted(runs, 'run')}`)
  return () => {
    const { finished } = folder
    const seconds = Math.ceil(
      (((performance.now() - startMs) / (finished - before)) * (runs - finished)) / 1_000,
    )
    const left = seconds > 120 ? `${Math.round(seconds / 60)} min` : `${seconds} s`
    out.progress(`${finished} of ${counted(runs, 'run')}, about ${left} left`)
  }
}

function report(summary: SweepSummary, path: string, out: Output): number {
  const { runs, finished, failed, failures, warnings } = summary
  const [table, page] = [join(path, 'results.csv'), join(path, 'index.html')]
  out.progressDone()
  for (const text of [...failures, ...warnings]) out.warn(text)
  const count = `${finished} of ${counted(runs, 'run')} finished${failed > 0 ? `, ${failed} failed` : ''}`
  const more = summary.tables.filter(name => name !== 'results.csv').map(name => join(path, name))
  const lines = [count, `table: ${table}`, ...(more.length > 0 ? [`more tables: ${more.join(' ')}`] : [])]
  out.report({ ...summary, table, page }, [...lines, `plots: ${page}`].join('\n'))
  if (finished === runs) return failed > 0 ? EXIT_CHECK_FAILED : EXIT_DONE
  out.note('repeat the command to continue')
  return EXIT_FAILED
}
