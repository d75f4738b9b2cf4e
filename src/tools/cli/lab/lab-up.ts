import { readLab } from '../../../lab/file/lab-file.ts'
import { checkModuleFiles } from '../../../lab/file/module-files.ts'
import { trialConfigs } from '../../../lab/file/node-check.ts'
import { equalPathsNote } from '../../../lab/file/routes/equal-paths.ts'
import { isHealthy } from '../../../lab/inspect/health-problems.ts'
import { checkOwnOptions } from '../../../lab/inspect/own-options.ts'
import { differenceLines, type LabStatus, labStatus } from '../../../lab/inspect/status.ts'
import { labHooks } from '../../../lab/lab-feature.ts'
import { namespacesOf } from '../../../lab/netns/namespaces.ts'
import {
  isInside,
  needsUserNamespace,
  runInLab,
  runInNewUserNamespace,
} from '../../../lab/netns/privileges.ts'
import { previewChange, reconfigure } from '../../../lab/netns/reconfigure.ts'
import { RunningLab } from '../../../lab/netns/running-lab.ts'
import { bringUp } from '../../../lab/netns/up.ts'
import { passUplinkSubnet } from '../../../lab/netns/uplink.ts'
import type { PlayedLab, PlayedReports } from '../../../lab/play/play.ts'
import { playedInProcess } from '../../../lab/play/played-in-process.ts'
import { tuneForSimulation } from '../../../lab/sim/tune-compiler.ts'
import { LabDirectory } from '../../../lab/state/lab-directory.ts'
import { refuseIgnored } from '../../../lab/topology/ignored.ts'
import { capabilitiesOf, type LabMode } from '../../../lab/topology/mode.ts'
import { machineOf } from '../../../lab/topology/placement.ts'
import type { Topology } from '../../../lab/topology/topology.ts'
import type { Features } from '../../../node/features.ts'
import { unlessAborted } from '../../../stack/base/delay.ts'
import { counted } from '../../../stack/base/text/quantities.ts'
import { tableText } from '../../../stack/base/text/table.ts'
import type { Verdict } from '../../../stack/base/verdict.ts'
import { VerdictError } from '../../../stack/base/verdict-rules.ts'
import { CLEAN_VERDICT } from '../../../stack/base/verdict-sum.ts'
import { loadShim } from '../../../stack/host/shim.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { EXIT_CHECK_FAILED, EXIT_DONE, EXIT_FAILED, UsageError } from '../exit-codes.ts'
import type { Output } from '../output.ts'
import { showVerdict, verdictRules } from '../verdict.ts'
import { parseVariables } from './set-option.ts'
import { timed } from './timed.ts'
import { workloadExitCode, workloadLines } from './workload-results.ts'

function describe(topology: Topology): object {
  const machines = topology.machines?.names
  const nodes = topology.nodes.map(({ name, kind, addresses }) => ({
    name,
    kind,
    addresses,
    ...(machines && { machine: machines[machineOf(topology, name)] }),
  }))
  const { name, mode } = topology
  return { name, mode, namespaces: namespacesOf(topology), nodes, ...(machines && { machines }) }
}

/** The options that have an effect only with `--on`. */
const MACHINE_OPTIONS = ['machines', 'engine-option', 'image', 'pod-patch', 'silence', 'udp-port', 'network']

function readTopology(features: Features, { args, out }: Invocation): Topology {
  const mode = args.string('mode')
  const seed = args.number('seed')
  const onMachines = args.string('on') !== undefined
  const idle = onMachines ? undefined : MACHINE_OPTIONS.find(option => args.string(option) !== undefined)
  if (idle !== undefined)
    throw new UsageError(`--${idle} needs --on`, 'say where the lab runs, as in --on ssh:a,b or --on slurm')
  return readLab(features, args.required('FILE'), {
    name: args.string('name'),
    variables: parseVariables(args.strings('set')),
    portOffset: args.number('port-offset'),
    onMachines,
    shareProcesses: args.flag('share-processes'),
    // Keep the running lab's addresses where the file does not specify any.
    running: name => new LabDirectory(name).readTopology(),
    // Skip warnings when this command was re-run inside the lab: the outer command has already printed them.
    ...(isInside() ? {} : { warn: text => out.warn(text) }),
    ...(mode === undefined ? {} : { mode }),
    ...(seed === undefined ? {} : { seed }),
  })
}

async function upOnMachines(on: string, lab: Topology, invocation: Invocation): Promise<number | undefined> {
  const { planLaunch, launchLab } = await import('./lab-up-on.ts')
  // The refusals come first, or the other checks would ask the user to install an image that cannot be used.
  const plan = planLaunch(on, lab, invocation)
  const features = await invocation.host.features()
  await checkOwnOptions(features, invocation.args.required('FILE'), plan.topology)
  await preparePlay(lab, invocation)
  if (invocation.args.flag('dry-run')) return await dryRun(plan.topology, invocation)
  await checkModuleFiles(features, lab, lab.nodes)
  const { topology, ...launched } = await launchLab(plan, invocation)
  invocation.out.report({ ...describe(topology), ...launched })
  if (launched.result === 'up') return EXIT_DONE
  const { multiMachineStatus } = await import('../../../lab/inspect/multi-machine.ts')
  const status = await multiMachineStatus(new LabDirectory(lab.name), topology)
  return reportState(lab.name, status, invocation) ? EXIT_DONE : EXIT_FAILED
}

/** @throws UsageError for an option that has no effect in the lab's mode */
function refuseUnusedOptions(topology: Topology, { args }: Invocation): void {
  const { hasNodeProcesses, hasVirtualTime } = capabilitiesOf(topology)
  const unused = (option: string, needed: LabMode): UsageError =>
    new UsageError(
      `--${option} has no effect in mode ${topology.mode}`,
      `leave it out, or use --mode ${needed}`,
    )
  if (args.flag('share-processes') && !hasNodeProcesses) throw unused('share-processes', 'netns')
  for (const option of ['seconds', 'pace'])
    if (args.number(option) !== undefined && !hasVirtualTime) throw unused(option, 'sim')
}

export const labUp: CommandRun = async invocation => {
  const { args, out } = invocation
  const features = await invocation.host.features()
  const topology = readTopology(features, invocation)
  refuseUnusedOptions(topology, invocation)
  refuseIgnored(topology)
  // A lab without processes of its own lasts only as long as the command, which then reports its verdict.
  const hasVerdict =
    !args.flag('dry-run') && (!capabilitiesOf(topology).hasNodeProcesses || args.flag('play'))
  if (verdictRules(invocation).isStrict && !hasVerdict)
    throw new UsageError(
      '--strict has no effect, because this command runs no experiment',
      `use it with --play, with --mode sim or inproc, or later: putnext lab status ${topology.name} --strict`,
    )
  return await upOrRun(topology, invocation).catch(error => {
    if (!(error instanceof VerdictError)) throw error
    const { verdict } = error
    if (out.json) out.report({ name: topology.name, mode: topology.mode, verdict })
    // The error names only one deviation.
    else if (verdict.deviations.length > 1)
      showVerdict(out, verdict, { expect: verdictRules(invocation, topology.expect).expect })
    throw error
  })
}

/** Prints a run's verdict. @returns whether it has passed */
const passes = ({ expect }: Topology, verdict: Verdict, invocation: Invocation): boolean =>
  showVerdict(invocation.out, verdict, verdictRules(invocation, expect))

/** Prints the warnings that would otherwise be only in the log of a node. */
async function warnOfTrials(topology: Topology, { host, out }: Invocation): Promise<void> {
  const features = await host.features()
  const trialNodes = topology.nodes.filter(node =>
    labHooks(features).some(feature => feature.needsTrial?.(node)),
  )
  if (trialNodes.length === 0) return
  const { tryStart } = await import('../node/try-start.ts')
  for (const config of trialConfigs(features, topology)) {
    if (!trialNodes.some(({ name }) => name === config.name)) continue
    // The real start reports an error, with its context.
    for (const text of await tryStart(features, config, '/').catch(() => []))
      out.warn(`node ${config.name}: ${text}`)
  }
}

/** Smallest number of stacks for which `lab up` suggests shared processes. */
const MANY_STACKS = 50

function adviseOnSharing({ name, nodes, shareProcesses }: Topology, { out }: Invocation): void {
  const { length } = nodes.filter(({ kind, load, ownProcess }) => kind !== 'linux' && !load && !ownProcess)
  if (shareProcesses === undefined && length >= MANY_STACKS && !new LabDirectory(name).exists)
    out.note(
      `${length} stacks get a process each; with --share-processes they start faster and need less memory`,
    )
}

interface Preview {
  readonly lines: readonly string[]
  readonly nodes?: object
}

async function upOrRun(topology: Topology, invocation: Invocation): Promise<number | undefined> {
  const { args, out } = invocation
  const { hasNamespaces, hasNodeProcesses, hasVirtualTime } = capabilitiesOf(topology)
  if (!isInside()) await warnOfTrials(topology, invocation)
  if (!isInside() && hasNodeProcesses) adviseOnSharing(topology, invocation)
  const note = isInside() ? null : equalPathsNote(topology)
  if (note !== null) out.note(note)
  const on = args.string('on')
  if (on !== undefined) return await upOnMachines(on, topology, invocation)
  const features = await invocation.host.features()
  await checkOwnOptions(features, args.required('FILE'), topology)
  // A simulation plays its events by itself.
  const play = hasVirtualTime ? undefined : await preparePlay(topology, invocation)
  if (args.flag('dry-run')) return await dryRun(topology, invocation)
  if (hasVirtualTime) return await simulate(topology, invocation)
  return await (hasNamespaces ? upInNamespaces : runInProcess)(topology, invocation, play)
}

async function upInNamespaces(
  topology: Topology,
  invocation: Invocation,
  play?: PlayFile,
): Promise<number | undefined> {
  const { args, out, signal } = invocation
  passUplinkSubnet(topology)
  const isThere = new LabDirectory(topology.name).exists
  const changes = args.flag('reconfigure') && isThere
  // Re-run inside the lab if needed: a non-root user's lab keeps its network namespaces in its own user namespace.
  const inLab = changes || (isThere && play !== undefined) ? runInLab(topology.name, signal) : null
  if (inLab !== null) {
    out.handOver()
    return await inLab
  }
  if (needsUserNamespace(topology)) {
    out.note(
      `${process.geteuid?.() === 0 ? 'root lacks capabilities here' : 'not root'}: the lab starts in a separate user namespace (only "lab exec" can see its network namespaces)`,
    )
    out.handOver()
    return await runInNewUserNamespace(signal)
  }
  const print = timed(out)
  const shim = loadShim()
  const options = {
    shim,
    inUserNamespace: isInside(),
    say: print,
    warn: (text: string) => out.warn(text),
    signal,
  }
  const features = await invocation.host.features()
  const result = await (changes
    ? reconfigure(features, topology, options)
    : bringUp(features, topology, options))
  out.report({ ...describe(topology), result })
  print(`the lab ${topology.name} is up${result === 'already' ? ' already, nothing was done' : ''}`)
  const running = new RunningLab(features, topology.name, shim)
  const isFine = result === 'up' || reportState(running.name, await labStatus(running), invocation)
  if (!isFine && result === 'already') return EXIT_FAILED
  const played = await play?.({ running, wasUp: result !== 'up' })
  if (played === undefined) return
  out.report({ ...describe(topology), result, ...played.reports })
  if (running.directory.exists)
    print(`the lab stays up: "lab fault reset" undoes its faults, "lab down ${topology.name}" removes it`)
  return signal.aborted ? undefined : exitCodeOf(played, out)
}

/** Names the faults of a lab that was up before. @returns whether it is healthy */
function reportState(lab: string, status: LabStatus, { out }: Invocation): boolean {
  for (const line of differenceLines(status)) out.note(line)
  if (!isHealthy(status))
    out.note(
      `but not all of it is healthy: "lab status ${lab}" shows details, "lab fault start NODE" starts a node`,
    )
  return isHealthy(status)
}

interface CheckedReports {
  readonly reports: PlayedReports
  readonly hasPassed: boolean
}

const exitCodeOf = ({ reports, hasPassed }: CheckedReports, out: Output): number =>
  workloadExitCode(reports, out) || (hasPassed ? EXIT_DONE : EXIT_CHECK_FAILED)

type PlayFile = (lab: PlayedLab) => Promise<CheckedReports>

/** Refuses the events that a lab in real time cannot play. @returns nothing unless it is to play events */
async function preparePlay(topology: Topology, invocation: Invocation): Promise<PlayFile | undefined> {
  const { args, out, signal } = invocation
  if (!args.flag('play')) {
    if (topology.events !== undefined && !isInside() && !args.flag('dry-run'))
      out.note(`the events of ${topology.name} are not played: they need --play, or --mode sim`)
    return
  }
  const { playableEvents, playEvents } = await import('../../../lab/play/play.ts')
  if (topology.events === undefined)
    throw new UsageError(
      `${topology.name} has no events to play`,
      'add "events" to the file, or leave out --play',
    )
  const features = await invocation.host.features()
  playableEvents(features, topology)
  return async lab => {
    const reports = await playEvents(features, topology, lab, eventPrinter(out), signal)
    for (const line of workloadLines(reports)) out.line(line)
    if (signal.aborted) out.warn('the play was cut short, so its results are incomplete')
    return { reports, hasPassed: passes(topology, reports.verdict, invocation) }
  }
}

function previewInNamespaces(features: Features, topology: Topology): Preview {
  const { name } = topology
  if (new LabDirectory(name).exists)
    return previewChange(new RunningLab(features, name, loadShim()), topology)
  return { lines: [`the lab ${name} is not up: all its nodes are new`] }
}

async function dryRun(topology: Topology, { args, out, host }: Invocation): Promise<undefined> {
  const { name, mode, nodes, links } = topology
  const features = await host.features()
  await checkModuleFiles(features, topology, nodes)
  const warnings = await (await import('../node/try-start.ts')).tryStartAll(
    features,
    trialConfigs(features, topology),
  )
  for (const text of warnings) out.warn(text)
  const change =
    args.flag('reconfigure') && capabilitiesOf(topology).hasNamespaces
      ? previewInNamespaces(features, topology)
      : undefined
  const machines = topology.machines?.names
  const machineColumn = (node: string): string[] => (machines ? [machines[machineOf(topology, node)]!] : [])
  const rows = nodes.map(node => [
    node.name,
    node.kind,
    ...machineColumn(node.name),
    node.addresses.join(' '),
  ])
  const sizes = `${counted(nodes.length, 'node')}, ${counted(links.length, 'link')}`
  const result = { ...describe(topology), ...(change?.nodes && { change: change.nodes }) }
  const table = tableText(
    [['NODE', 'KIND', ...(machines ? ['MACHINE'] : []), 'ADDRESSES'], ...rows],
    out.columns,
  )
  const found =
    warnings.length === 0 ? 'nothing wrong' : `it can start, with ${counted(warnings.length, 'warning')}`
  const text = `${table}\nlab ${name} (${mode}), ${sizes}: ${found}`
  out.report(result, text)
  for (const line of change?.lines ?? []) out.note(`dry run: ${line}`)
}

async function runInProcess(
  topology: Topology,
  invocation: Invocation,
  play?: PlayFile,
): Promise<number | undefined> {
  const { out, signal } = invocation
  await out.beginDaemon()
  const { runInForeground } = await import('../../../lab/inproc/inproc-foreground.ts')
  let played: CheckedReports | undefined
  let isCutShort = false
  let readVerdict = (): Verdict => CLEAN_VERDICT
  const features = await invocation.host.features()
  await runInForeground(features, topology, {
    say: timed(out),
    signal,
    onUp: async lab => {
      readVerdict = () => lab.verdict()
      played = await play?.(playedInProcess(lab))
      isCutShort = signal.aborted
    },
  })
  const verdict = readVerdict()
  out.report({ ...describe(topology), result: 'ended', verdict, ...played?.reports })
  if (isCutShort) return
  if (played !== undefined) return exitCodeOf(played, out)
  return passes(topology, verdict, invocation) ? EXIT_DONE : EXIT_CHECK_FAILED
}

/** Played events are the result, so they are output instead of progress. */
const eventPrinter =
  (out: Output) =>
  (text: string): void =>
    out.json || out.quiet ? out.note(text) : out.line(text)

async function simulate(topology: Topology, invocation: Invocation): Promise<number | undefined> {
  const { args, out, signal } = invocation
  const { simulateLab } = await import('../../../lab/sim/lab.ts')
  const { withSite } = await import('../../../lab/inproc/inproc-foreground.ts')
  tuneForSimulation()
  const print = eventPrinter(out)
  const [seconds, secondsPerSecond] = [args.number('seconds'), args.number('pace')]
  if (secondsPerSecond !== undefined) await out.beginDaemon()
  const results: string[] = []
  const onResult = (text: string): void => void results.push(text)
  const options = { say: print, onResult, ...(seconds === undefined ? {} : { seconds }) }
  const features = await invocation.host.features()
  const report =
    secondsPerSecond === undefined
      ? await unlessAborted(simulateLab(features, topology, options), signal)
      : await withSite(topology, { say: print }, site =>
          simulateLab(features, topology, { ...options, pace: { secondsPerSecond, signal, site } }),
        )
  const lines = [...workloadLines(report), ...results]
  if (report.commands.length > 0)
    lines.push('the commands, as events of the lab file:', ...report.commands.map(event => `  - ${event}`))
  out.report(
    { name: topology.name, mode: topology.mode, ...report },
    [...lines, `${report.packets} packets in ${report.seconds} s, trace ${report.trace}`].join('\n'),
  )
  if (signal.aborted && topology.events?.some(({ atMs }) => atMs > report.seconds * 1_000)) {
    out.warn('the simulation was cut short before its last event, so its results are incomplete')
    return
  }
  return exitCodeOf({ reports: report, hasPassed: passes(topology, report.verdict, invocation) }, out)
}
