/** `lab status`: the state of the nodes and links of running labs. */

import { reportIfSlow } from '../../../lab/base/waiting.ts'
import { labFailureHint, labFailureText } from '../../../lab/inspect/failed-modules.ts'
import { machineLines } from '../../../lab/inspect/machine-status.ts'
import { inprocSilence } from '../../../lab/inspect/silence.ts'
import {
  differenceLines,
  impairmentText,
  inprocStatus,
  isHealthy,
  type LabStatus,
  labStatus,
} from '../../../lab/inspect/status.ts'
import { conditionOf } from '../../../lab/netns/prune.ts'
import { noSuchLab, RunningLab } from '../../../lab/netns/running-lab.ts'
import { readJournal, summarize } from '../../../lab/state/journal.ts'
import { knownLabs, LabDirectory } from '../../../lab/state/lab-directory.ts'
import { endedLabs, whyLabEnded } from '../../../lab/state/launcher-state.ts'
import { labNameOf } from '../../../lab/state/targets.ts'
import { isSpread } from '../../../lab/topology/placement.ts'
import { isInOneProcess, type Topology } from '../../../lab/topology/topology.ts'
import { stateDirectory } from '../../../node/base/state-dir.ts'
import type { StackError } from '../../../stack/base/errors.ts'
import { tableText } from '../../../stack/base/text/table.ts'
import type { Deviation } from '../../../stack/base/verdict.ts'
import { UNREAD_PLACE } from '../../../stack/base/verdict-sum.ts'
import { loadShim } from '../../../stack/host/shim.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { EXIT_CHECK_FAILED } from '../exit-codes.ts'
import type { Output } from '../output.ts'
import { isAmong, showVerdict, verdictRules } from '../verdict.ts'

function statusText(status: LabStatus, out: Output): string {
  const nodes = status.nodes.map(node => [
    node.name,
    node.kind,
    ...(node.machine === undefined ? [] : [node.machine]),
    node.healthy || !['running', 'up'].includes(node.state) ? node.state : 'not healthy',
    node.pid === null ? '-' : String(node.pid),
    node.namespace,
    node.addresses.join(' '),
  ])
  const links = status.links.map(link => [
    link.name,
    link.state,
    link.ends.map((end, i) => [end, ...link.addresses[i]!.slice(0, 1)].join(' ')).join(', '),
    impairmentText(link),
  ])
  const machine = status.nodes.some(node => node.machine !== undefined) ? ['MACHINE'] : []
  const parts = [
    `${out.style('bold', status.name)} (${status.mode})`,
    tableText([['NODE', 'KIND', ...machine, 'STATE', 'PID', 'NAMESPACE', 'ADDRESSES'], ...nodes]),
  ]
  for (const { name, problem } of status.nodes) if (problem !== undefined) parts.push(`${name}: ${problem}`)
  if (status.cableProblem !== undefined) parts.push(status.cableProblem)
  if (links.length > 0) parts.push(tableText([['LINK', 'STATE', 'ENDS', 'IMPAIRED'], ...links]))
  if (status.machines !== undefined) parts.push(...machineLines(status.machines))
  if (status.partition !== null)
    parts.push(`partition: ${status.partition.map(group => group.join(',')).join(' | ')}`)
  for (const { node, module, packets, reason } of status.wrongPackets ?? [])
    parts.push(
      `${node}: ${module}: ${out.style('red', `wrong-packets ${packets}`)}${reason && `, ${reason}`}`,
    )
  // Failed queues have lines of their own.
  for (const failure of status.failedModules?.filter(({ kind }) => kind !== 'queue') ?? [])
    parts.push(out.style('red', labFailureText(failure)), `  hint: ${labFailureHint(failure, status.name)}`)
  return [...parts, ...(status.queueFaults ?? []), ...differenceLines(status)].join('\n')
}

/** @returns null if the lab runs in one process, which does not answer */
async function statusOf(directory: LabDirectory, topology: Topology, out: Output): Promise<LabStatus | null> {
  if (isInOneProcess(topology))
    return await inprocStatus(directory, topology).catch((error: StackError) => {
      if (error.code === 'ERR_TIMED_OUT') return null
      throw error
    })
  if (isSpread(topology))
    return await (await import('../../../lab/inspect/spread.ts')).spreadStatus(directory, topology)
  if (topology.machines !== undefined) out.note(`${topology.name} also has nodes on other machines`)
  return await labStatus(new RunningLab(topology.name, loadShim()))
}

/** @returns whether the verdict has passed */
function showVerdictOf(
  status: LabStatus,
  { expect }: Topology,
  invocation: Invocation,
  isOneOfMany: boolean,
): boolean {
  const { out } = invocation
  // The text already names failed modules, and processes that do not answer.
  const isShown = (one: Deviation): boolean =>
    isAmong(status.failedModules)(one) || (one.place === UNREAD_PLACE && !isHealthy(status))
  const deviations = status.verdict!.deviations.flatMap(one => {
    if (isShown(one)) return []
    return isOneOfMany ? { ...one, node: [status.name, one.node].filter(Boolean).join('/') } : one
  })
  return showVerdict(out, { deviations, lateness: [] }, verdictRules(invocation, expect))
}

export const labStatusCommand: CommandRun = async invocation => {
  const { args, out } = invocation
  const word = args.optional('LAB')
  const names = word === undefined ? knownLabs() : [await labNameOf(word)]
  if (word !== undefined && !new LabDirectory(names[0]!).exists) throw noSuchLab(names[0]!)
  const labs: unknown[] = []
  let healthy = true
  const verdicts: (() => boolean)[] = []
  const texts: string[] = []
  for (const name of names) {
    const directory = new LabDirectory(name)
    const condition = conditionOf(directory, summarize(readJournal(directory.journal)))
    const topology = directory.readTopology()!
    // Without its launcher, a lab's machines cannot be asked.
    const isLost = condition === 'damaged' && isSpread(topology)
    if (condition === 'coming up' || condition === 'half made' || isLost) {
      labs.push({ name, condition })
      texts.push(`${out.style('bold', name)}: ${condition}`)
      healthy = false
      continue
    }
    const asked = statusOf(directory, topology, out)
    const status = await reportIfSlow(text => out.note(text), `the nodes of ${name} to answer`, asked)
    if (status === null) {
      labs.push({ name, condition, problem: inprocSilence(name) })
      texts.push(`${out.style('bold', name)} ${inprocSilence(name)}`)
      healthy = false
      continue
    }
    healthy &&= isHealthy(status)
    verdicts.push(() => showVerdictOf(status, topology, invocation, names.length > 1))
    labs.push({ condition, ...status })
    texts.push(statusText(status, out))
  }
  if (names.length === 0) out.note('no lab is up')
  if (word === undefined)
    for (const ended of endedLabs(stateDirectory())) out.warn(whyLabEnded(ended) ?? ended.lab)
  out.report({ labs }, texts.join('\n\n'))
  for (const show of verdicts) if (!show()) healthy = false
  return healthy ? undefined : EXIT_CHECK_FAILED
}
