/** Cuts and restores links of a running lab, singly or between groups of nodes. */
import { hostNowUs } from '../node/watch/host-clock.ts'
import { bridgeName } from './bridge-name.ts'
import type { JournalSummary } from './journal.ts'
import { setRoutes } from './kernel-routes.ts'
import { checkPartition, groupOf, type Partition } from './partition.ts'
import { portName } from './pieces.ts'
import type { RunningLab } from './running-lab.ts'
import { FABRIC, type LabLink } from './topology.ts'

export const LINK_FAULT = 'link '
export const PARTITION_FAULT = 'partition'

/** The faults of links that the journal records. */
interface LinkFaults {
  readonly down: ReadonlySet<string>
  readonly partition: Partition | null
}

export function linkFaults(summary: JournalSummary): LinkFaults {
  const down = [...summary.faults]
    .filter(([what, value]) => what.startsWith(LINK_FAULT) && value === 'down')
    .map(([what]) => what.slice(LINK_FAULT.length))
  const partition = (summary.faults.get(PARTITION_FAULT) ?? null) as Partition | null
  return { down: new Set(down), partition }
}

/** Whether a link is down. A partition cuts a pair whose ends are in different groups, but splits a segment instead. */
export function isDown(link: LabLink, faults: LinkFaults): boolean {
  if (faults.down.has(link.name)) return true
  if (link.kind === 'segment') return false
  const groups = link.ends.map(end => groupOf(faults.partition, end.node))
  return groups[0] !== groups[1]
}

/** Takes a link down or up. Records the change in the journal, then applies the journal. */
export function setLink(lab: RunningLab, name: string, state: 'up' | 'down'): void {
  const link = lab.link(name)
  lab.record(journal =>
    journal.write({ kind: 'fault', what: `${LINK_FAULT}${link.name}`, value: state, us: hostNowUs() }),
  )
  applyLinkFaults(lab)
}

/** @param groups - null heals the partition */
export function setPartition(lab: RunningLab, groups: Partition | null): void {
  if (groups !== null) {
    for (const name of groups.flat()) lab.node(name)
    checkPartition(lab.topology, groups)
  }
  lab.record(journal =>
    journal.write({ kind: 'fault', what: PARTITION_FAULT, value: groups, us: hostNowUs() }),
  )
  applyLinkFaults(lab)
}

/** Applies the journal's link faults to the kernel's links. Idempotent, and safe to call at any time. */
export function applyLinkFaults(lab: RunningLab): void {
  const faults = linkFaults(lab.summary())
  for (const link of lab.topology.links) {
    const up = !isDown(link, faults)
    if (link.kind === 'segment') splitSegment(lab, link, faults.partition)
    for (const end of link.ends) lab.links(end.node, control => control.setUp(end.interface, up))
  }
  // A route disappears with its link, and has to be added again.
  for (const node of lab.topology.nodes) {
    const down = lab.topology.links.filter(link => isDown(link, faults))
    const devices = down.flatMap(link =>
      link.ends.filter(end => end.node === node.name).map(end => end.interface),
    )
    setRoutes(lab.site, lab.topology, node, device => devices.includes(device))
  }
}

/** Splits a segment by moving each group's ports to a separate bridge. */
function splitSegment(lab: RunningLab, link: LabLink, partition: Partition | null): void {
  lab.links(FABRIC, control => {
    for (const end of link.ends) {
      const bridge = bridgeName(link, groupOf(partition, end.node))
      if (control.find(bridge) === null) {
        lab.record(journal =>
          journal.write({ kind: 'link', namespace: `${lab.name}-${FABRIC}`, name: bridge }),
        )
        control.createBridge(bridge, { mtu: link.mtu })
        control.set(bridge, { alias: lab.site.mark, up: true })
      }
      control.setMaster(portName(lab.topology, link, end.node), bridge)
    }
  })
}
