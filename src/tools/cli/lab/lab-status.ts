/** `lab status`: the state of the nodes and links of running labs. */

import { reportIfSlow } from '../../../lab/base/waiting.ts'
import { labFailureHint, labFailureText } from '../../../lab/inspect/failed-modules.ts'
import { isHealthy } from '../../../lab/inspect/health-problems.ts'
import { machineLines } from '../../../lab/inspect/machine-status.ts'
import { differenceLines, impairmentText, type LabStatus } from '../../../lab/inspect/status.ts'
import { openLab } from '../../../lab/kinds/open-lab.ts'
import { noSuchLab } from '../../../lab/netns/running-lab.ts'
import { foreignLabs, knownLabs, LabDirectory } from '../../../lab/state/lab-directory.ts'
import { endedLabs, labEndReason } from '../../../lab/state/launcher-state.ts'
import { formatPort } from '../../../lab/state/published-ports.ts'
import { resolveLabName } from '../../../lab/state/targets.ts'
import type { Topology } from '../../../lab/topology/topology.ts'
import { stateDirectory } from '../../../node/base/state-dir.ts'
import { unlessAborted } from '../../../stack/base/delay.ts'
import { tableText } from '../../../stack/base/text/table.ts'
import { wrapLine } from '../../../stack/base/text/wrap-line.ts'
import { PeerTooOldError } from '../../../stack/base/too-old.ts'
import type { Deviation } from '../../../stack/base/verdict.ts'
import { UNREAD_PLACE } from '../../../stack/base/verdict-sum.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { EXIT_CHECK_FAILED } from '../exit-codes.ts'
import type { Output } from '../output.ts'
import { matchesFailures, showVerdict, verdictRules } from '../verdict.ts'

/** One line for each reason. */
function ownProcessLines({ nodes }: LabStatus): string[] {
  const reasons = new Set(nodes.flatMap(({ ownProcess }) => ownProcess ?? []))
  return [...reasons].map(reason => {
    const names = nodes.flatMap(({ name, ownProcess }) => (ownProcess === reason ? name : []))
    return `${names.join(', ')}: own process, because ${reason}`
  })
}

function formatStatus(status: LabStatus, out: Output): string {
  const nodes = status.nodes.map(node => [
    node.name,
    node.kind,
    ...(node.machine === undefined ? [] : [node.machine]),
    node.healthy || !['running', 'up'].includes(node.state) ? node.state : 'not healthy',
    `${node.pid ?? '-'}${node.sharesProcess ? ' (shared)' : ''}`,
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
    tableText(
      [['NODE', 'KIND', ...machine, 'STATE', 'PID', 'NAMESPACE', 'ADDRESSES'], ...nodes],
      out.columns,
    ),
  ]
  parts.push(...ownProcessLines(status))
  for (const { name, ports = [] } of status.nodes)
    for (const at of ports)
      parts.push(`${name}: port ${at.port} of ${at.address} leads to its port ${formatPort(at)}`)
  for (const { name, problem } of status.nodes) if (problem !== undefined) parts.push(`${name}: ${problem}`)
  if (status.cableProblem !== undefined) parts.push(status.cableProblem)
  if (status.stateProblem !== undefined) parts.push(status.stateProblem)
  if (links.length > 0) parts.push(tableText([['LINK', 'STATE', 'ENDS', 'IMPAIRED'], ...links], out.columns))
  if (status.machines !== undefined) parts.push(...machineLines(status.machines, out.columns))
  if (status.partition !== null)
    parts.push(`partition: ${status.partition.map(group => group.join(',')).join(' | ')}`)
  for (const { node, module, packets, reason } of status.wrongPackets ?? [])
    parts.push(
      `${node}: ${module}: ${out.style('red', `wrong-packets ${packets}`)}${reason && `, ${reason}`}`,
    )
  // Failed queues have lines of their own.
  for (const failure of status.failedModules?.filter(({ kind }) => kind !== 'queue') ?? [])
    parts.push(out.style('red', labFailureText(failure)), `  hint: ${labFailureHint(failure, status.name)}`)
  const lines = [...parts, ...(status.queueFaults ?? []), ...differenceLines(status)].join('\n').split('\n')
  return lines.flatMap(line => wrapLine(line, '  ', out.columns)).join('\n')
}

/** @returns whether the verdict has passed */
function showLabVerdict(
  status: LabStatus,
  { expect }: Topology,
  invocation: Invocation,
  isOneOfMany: boolean,
): boolean {
  const { out } = invocation
  // The text already names failed modules, and processes that do not answer.
  const isShown = (one: Deviation): boolean =>
    matchesFailures(status.failedModules)(one) || (one.place === UNREAD_PLACE && !isHealthy(status))
  const deviations = status.verdict!.deviations.flatMap(one => {
    if (isShown(one)) return []
    return isOneOfMany ? { ...one, node: [status.name, one.node].filter(Boolean).join('/') } : one
  })
  return showVerdict(out, { deviations, lateness: [] }, verdictRules(invocation, expect))
}

export const labStatusCommand: CommandRun = async invocation => {
  const { args, out } = invocation
  const word = args.optional('LAB')
  const features = await invocation.host.features()
  const names = word === undefined ? knownLabs() : [await resolveLabName(features, word)]
  if (word !== undefined && !new LabDirectory(names[0]!).exists) throw noSuchLab(names[0]!)
  const labs: unknown[] = []
  let healthy = true
  const verdicts: (() => boolean)[] = []
  const texts: string[] = []
  for (const name of names) {
    const lab = await openLab(features, name).catch(error => {
      if (word === undefined && error instanceof PeerTooOldError) return error
      throw error
    })
    if (lab instanceof PeerTooOldError) {
      labs.push({ name, condition: 'up', problem: lab.message })
      texts.push(`${lab.message}\n  hint: ${lab.hint}`)
      healthy = false
      continue
    }
    const condition = lab.condition()
    if (condition === 'coming up' || condition === 'half made') {
      labs.push({ name, condition })
      texts.push(`${out.style('bold', name)}: ${condition}`)
      healthy = false
      continue
    }
    const pending = lab.status(invocation)
    const status = await reportIfSlow(
      text => out.note(text),
      `the nodes of ${name} to answer`,
      unlessAborted(pending, invocation.signal),
    )
    if ('problem' in status) {
      labs.push({ name, condition, ...status })
      texts.push(`${out.style('bold', name)}${condition === 'damaged' ? ': damaged,' : ''} ${status.problem}`)
      healthy = false
      continue
    }
    healthy &&= isHealthy(status)
    verdicts.push(() => showLabVerdict(status, lab.topology, invocation, names.length > 1))
    labs.push({ condition, ...status })
    texts.push(formatStatus(status, out))
    if (condition === 'orphaned')
      out.warn(`the program that started ${name} has died; "putnext lab prune" removes the lab`)
  }
  if (names.length === 0) out.note('no lab is up')
  if (word === undefined) for (const { message } of foreignLabs()) out.note(`${message}: not shown`)
  if (word === undefined)
    for (const ended of endedLabs(stateDirectory())) out.warn(labEndReason(ended) ?? ended.lab)
  out.report({ labs }, texts.join('\n\n'))
  for (const show of verdicts) if (!show()) healthy = false
  return healthy ? undefined : EXIT_CHECK_FAILED
}
