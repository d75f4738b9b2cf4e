/** The tunnels of one machine of a lab, for `lab status`. */
import { tableText } from '../../stack/base/text/table.ts'
import type { Deviation } from '../../stack/base/verdict.ts'
import { probeTunnels, type RelayReading, readTunnels, type TunnelReading } from '../netns/relay.ts'
import type { RunningLab } from '../netns/running-lab.ts'

/** Longest wait for one tunnel's answer, in ms. */
const PROBE_MS = 10_000

export interface MachineStatus {
  readonly name: string
  /** Measured now, to each machine that a link leads to. */
  readonly roundTrips: readonly { readonly machine: string; readonly roundTripMs: number }[]
  readonly dropped: RelayReading['dropped']
  readonly tunnels: readonly (Omit<TunnelReading, 'machine'> & { readonly machine: string })[]
  /** The frames that the real network has lost or delayed. The lab's verdict has them too. */
  readonly deviations?: readonly Deviation[]
  /** Present if a tunnel does not answer. */
  readonly problem?: string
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
    (error: Error) => ({ roundTrips: [], problem: error.message }),
  )
  const { dropped = {}, tunnels = [], deviations = [] } = (await readTunnels(lab)) ?? {}
  return { name: names[here!]!, ...probe, dropped, tunnels: tunnels.map(named), deviations }
}

function rowOf({ name, roundTrips, dropped, tunnels }: MachineStatus): string[] {
  const sum = (counter: 'sent' | 'received' | 'lost' | 'overflows'): number =>
    tunnels.reduce((total, tunnel) => total + tunnel[counter], 0)
  const drops = Object.entries({ ...dropped, overflows: sum('overflows') }).filter(([, count]) => count > 0)
  return [
    name,
    roundTrips.map(({ machine, roundTripMs }) => `${machine} ${roundTripMs.toFixed(2)} ms`).join(', ') || '-',
    ...[sum('sent'), sum('received'), sum('lost')].map(String),
    drops.map(drop => drop.join(' ')).join(', ') || '0',
  ]
}

export function machineLines(machines: readonly MachineStatus[]): string[] {
  const head = ['MACHINE', 'ROUND TRIPS', 'FRAMES SENT', 'RECEIVED', 'LOST', 'DROPPED']
  const problems = machines.flatMap(({ name, problem }) =>
    problem === undefined ? [] : `${name}: ${problem}`,
  )
  return [tableText([head, ...machines.map(rowOf)]), ...problems]
}
