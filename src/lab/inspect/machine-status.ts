/** The tunnels of one machine of a lab, for `lab status`. */
import { ClientTimeout } from '../../node/control/client.ts'
import { tableText } from '../../stack/base/text/table.ts'
import type { Deviation } from '../../stack/base/verdict.ts'
import { findPeer } from '../../stack/host/netlink/link-details.ts'
import { droppedOnReceive } from '../../stack/host/netlink/link-drops.ts'
import { portName } from '../file/kernel-objects.ts'
import { type MachineGrant, machineNote } from '../netns/launched-lab.ts'
import { probeTunnels, type RelayReading, readTunnels, type TunnelReading } from '../netns/relay.ts'
import type { RunningLab } from '../netns/running-lab.ts'
import { endsHere } from '../topology/placement.ts'
import { hasCable } from '../topology/stacked-links.ts'
import { FABRIC } from '../topology/topology.ts'

/** Longest wait for one tunnel's answer, in ms. */
const PROBE_MS = 10_000

export interface MachineStatus extends Partial<MachineGrant> {
  readonly name: string
  /** Measured now, to each machine that a link leads to. */
  readonly roundTrips: readonly { readonly machine: string; readonly roundTripMs: number }[]
  readonly dropped: RelayReading['dropped']
  readonly tunnels: readonly (Omit<TunnelReading, 'machine'> & { readonly machine: string })[]
  /** The frames that the real network has lost or delayed, or that were too large for a segment. The lab's verdict has them too. */
  readonly deviations?: readonly Deviation[]
  /** Present if a tunnel does not answer. */
  readonly problem?: string
  /** Present if the problem is only that the relay has not answered in time. */
  readonly isSilent?: true
}

/** A segment's port drops a frame beyond the file's MTU, which a member can send once it has raised its own. */
function oversizedFrames(lab: RunningLab): Deviation[] {
  const { topology } = lab
  const members = topology.links.flatMap(link =>
    link.kind === 'segment' && hasCable(link)
      ? endsHere(topology, link).map(({ node }) => ({ link, node }))
      : [],
  )
  if (members.length === 0) return []
  return lab.links(FABRIC, control =>
    members.flatMap(({ link, node }): Deviation[] => {
      const port = portName(topology, link, node)
      const mtu = findPeer(control, port)?.mtu ?? 0
      const count = mtu > link.mtu ? droppedOnReceive(control, port) : 0
      if (count === 0) return []
      const text = `dropped, because ${node} has an MTU of ${mtu} and the segment has ${link.mtu}`
      const remedy = `give the segment "mtu: ${mtu}" in the lab file`
      return [{ kind: 'cap', node, place: link.name, count, unit: 'frame', text, remedy, lastMs: Date.now() }]
    }),
  )
}

/** @param lab - one machine's share of a lab */
export async function machineStatus(lab: RunningLab): Promise<MachineStatus> {
  const { names, here } = lab.topology.machines!
  const named = <T extends { machine: number }>(one: T): Omit<T, 'machine'> & { machine: string } => ({
    ...one,
    machine: names[one.machine]!,
  })
  const probe = await probeTunnels(lab, PROBE_MS).then(
    times => ({ roundTrips: times.map(named) }),
    (error: Error) => ({
      roundTrips: [],
      problem: error.message,
      ...(error instanceof ClientTimeout && { isSilent: true as const }),
    }),
  )
  const { dropped = {}, tunnels = [], deviations = [] } = (await readTunnels(lab)) ?? {}
  return {
    name: names[here!]!,
    ...machineNote(lab.directory).read(),
    ...probe,
    dropped,
    tunnels: tunnels.map(named),
    deviations: [...deviations, ...oversizedFrames(lab)],
  }
}

function rowOf({ name, address, cpus, roundTrips, dropped, tunnels }: MachineStatus): string[] {
  const sum = (counter: 'sent' | 'received' | 'lost' | 'overflows'): number =>
    tunnels.reduce((total, tunnel) => total + tunnel[counter], 0)
  const drops = Object.entries({ ...dropped, overflows: sum('overflows') }).filter(([, count]) => count > 0)
  return [
    name,
    address ?? '-',
    String(cpus ?? '-'),
    roundTrips.map(({ machine, roundTripMs }) => `${machine} ${roundTripMs.toFixed(2)} ms`).join(', ') || '-',
    ...[sum('sent'), sum('received'), sum('lost')].map(String),
    drops.map(drop => drop.join(' ')).join(', ') || '0',
  ]
}

export function machineLines(machines: readonly MachineStatus[], width: number): string[] {
  const head = ['MACHINE', 'ADDRESS', 'CPUS', 'ROUND TRIPS', 'FRAMES SENT', 'RECEIVED', 'LOST', 'DROPPED']
  const problems = machines.flatMap(({ name, problem }) =>
    problem === undefined ? [] : `${name}: ${problem}`,
  )
  return [tableText([head, ...machines.map(rowOf)], width), ...problems]
}
