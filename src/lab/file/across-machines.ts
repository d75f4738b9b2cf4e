/** Lists the settings of a lab that cannot work when its nodes are on several machines. */
import { StackError } from '../../stack/base/errors.ts'
import { counted } from '../../stack/base/text/quantities.ts'
import { TAP_MTU_MAX } from '../../stack/host/tun.ts'
import { machineIndex, machineOf } from '../topology/placement.ts'
import { findLink, type LabLink, type LabNode, type Topology } from '../topology/topology.ts'
import { impairOf, rateOf, withImpairment } from './impairments.ts'

/** Most reasons in one message. A key under `defaults` can give one for each node. */
const REASONS_MAX = 10

function labReasons({ mode, routing, uplink }: Topology): string[] {
  const reasons: string[] = []
  if (mode !== 'netns') reasons.push(`mode ${mode} runs all nodes in one process: use --mode netns`)
  if (routing?.mode === 'shortest')
    reasons.push(
      '"routing: shortest" needs the state of all nodes on one machine: remove it, or run a routing daemon on the nodes',
    )
  if (uplink !== undefined)
    reasons.push(
      `"uplink" needs the network of ${uplink}'s machine, from which the lab is isolated: remove it`,
    )
  return reasons
}

function placementReasons({ name, machine }: LabNode, names: readonly string[]): string[] {
  if (machine === undefined || machineIndex(machine, names) >= 0) return []
  const choice = `${counted(names.length, 'machine')} (${names.join(', ')})`
  return [
    `${name} has "machine: ${machine}", but the lab has ${choice}: write a number from 1 to ${names.length}`,
  ]
}

function nodeReasons(topology: Topology, { name, ports = [], host, dependsOn }: LabNode): string[] {
  const reasons: string[] = []
  if (ports.length > 0)
    reasons.push(
      `${name} has "ports", but the lab is isolated from its machines' networks: remove them, and use "lab exec"`,
    )
  if (host?.image !== undefined)
    reasons.push(
      `${name} has an "image", but podman cannot run inside the lab's own PID namespace: remove it, and install the programs on the machines`,
    )
  for (const { node } of dependsOn)
    if (machineOf(topology, node) !== machineOf(topology, name))
      reasons.push(
        `${name} has "depends_on" for ${node}, which is on another machine: give both the same "machine"`,
      )
  return reasons
}

/** @returns a reason if members of a segment on different machines would share its rate */
function sharedRateReasons(topology: Topology, link: LabLink): string[] {
  if (topology.machines === undefined || link.kind !== 'segment') return []
  const rate = rateOf(link.impair)
  const sharing = rate === 0 ? [] : link.ends.filter(({ node }) => rateOf(impairOf(link, node)) === rate)
  if (new Set(sharing.map(({ node }) => machineOf(topology, node))).size < 2) return []
  return [
    `the members of the segment ${link.name} are on several machines, so they cannot share a rate or a trace: give them the same "machine", or give each its own rate with "from"`,
  ]
}

function driverReasons(topology: Topology, { name, driver, ends }: LabLink): string[] {
  if (driver === undefined || new Set(ends.map(({ node }) => machineOf(topology, node))).size < 2) return []
  return [`the link ${name} has a "driver", and its ends are on two machines: give both the same "machine"`]
}

/** A bridge would drop the longest frames at the TAP device of a tunnel. */
function mtuReasons(topology: Topology, { kind, name, mtu, ends }: LabLink): string[] {
  if (kind !== 'segment' || mtu <= TAP_MTU_MAX) return []
  if (new Set(ends.map(({ node }) => machineOf(topology, node))).size < 2) return []
  return [`the segment ${name} has members on several machines: lower its "mtu" to ${TAP_MTU_MAX} or less`]
}

/** Checks an impairment that is set while the lab runs. @throws StackError `ERR_NOT_SUPPORTED` */
export function refuseSharedRate(topology: Topology, link: LabLink): void {
  const [reason] = sharedRateReasons(topology, link)
  if (reason !== undefined) throw new StackError('ERR_NOT_SUPPORTED', reason)
}

/** Events are checked now, so that `--play` does not fail half-way. */
function impairedByEvents(topology: Topology): LabLink[] {
  return (topology.events ?? []).flatMap(({ action, targets, options }) => {
    if (action !== 'impair' || 'from' in options) return []
    const link = findLink(topology, targets[0]!)
    return link === undefined ? [] : withImpairment(link, options)
  })
}

/** @throws StackError `ERR_NOT_SUPPORTED` with all the reasons; does nothing for a lab on one machine */
export function refuseAcrossMachines(topology: Topology): void {
  const { machines, nodes, links } = topology
  if (machines === undefined) return
  const misplaced = nodes.flatMap(node => placementReasons(node, machines.names))
  // The other checks need the machine of every node.
  const otherReasons =
    misplaced.length > 0
      ? []
      : [
          ...nodes.flatMap(node => nodeReasons(topology, node)),
          ...links.flatMap(link => driverReasons(topology, link)),
          ...links.flatMap(link => mtuReasons(topology, link)),
          ...[...links, ...impairedByEvents(topology)].flatMap(link => sharedRateReasons(topology, link)),
        ]
  const reasons = [...new Set([...labReasons(topology), ...misplaced, ...otherReasons])]
  if (reasons.length === 0) return
  const lines = reasons.slice(0, REASONS_MAX)
  if (reasons.length > REASONS_MAX) lines.push(`and ${reasons.length - REASONS_MAX} more`)
  throw new StackError(
    'ERR_NOT_SUPPORTED',
    [`the lab ${topology.name} cannot run on several machines:`, ...lines].join('\n  '),
  )
}
