/** Compares the delays that a lab's links ask for with the round trips between its machines. */
import { parseImpairOptions } from '../../stack/module/impair/impair-options.ts'
import { impairOf } from '../file/impairments.ts'
import { machineOf } from '../topology/placement.ts'
import type { LabLink, Topology } from '../topology/topology.ts'

export interface RoundTripBetween {
  /** The indexes of the two machines, the lower one first. */
  readonly machines: readonly [number, number]
  readonly roundTripMs: number
}

/** Most links that one warning names. */
const NAMED_MAX = 5

/** @returns the shortest round trip that a link asks for between two machines, in ms; 0 if it asks for no delay */
function configuredRoundTripMs(topology: Topology, link: LabLink, machines: readonly number[]): number {
  const oneWay = machines.map(machine => {
    const ends = link.ends.filter(({ node }) => machineOf(topology, node) === machine)
    return Math.min(...ends.map(({ node }) => parseImpairOptions(impairOf(link, node)).out.delay / 1_000))
  })
  return oneWay[0]! + oneWay[1]!
}

export function formatRoundTrip({ machines }: Topology, trip: RoundTripBetween): string {
  const [a, b] = trip.machines.map(machine => machines?.names[machine])
  return `the round trip between ${a} and ${b} is ${trip.roundTripMs.toFixed(2)} ms`
}

/** @returns a warning for each two machines whose round trip is longer than a link between them asks for */
export function delayWarnings(topology: Topology, trips: readonly RoundTripBetween[]): string[] {
  return trips.flatMap(trip => {
    const tooShort = topology.links.flatMap(link => {
      const ms = configuredRoundTripMs(topology, link, trip.machines)
      return ms > 0 && ms < trip.roundTripMs ? [`${link.name} (${Number(ms.toFixed(3))} ms)`] : []
    })
    if (tooShort.length === 0) return []
    const more = tooShort.length > NAMED_MAX ? ` and ${tooShort.length - NAMED_MAX} more` : ''
    const links = `${tooShort.slice(0, NAMED_MAX).join(', ')}${more}`
    return `${formatRoundTrip(topology, trip)}, but these links ask for less: ${links}; give their nodes the same "machine"`
  })
}
