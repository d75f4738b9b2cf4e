/** A feed gives the entries of a lab to a timeline or to a recording. */

import { capabilitiesOf } from '../../lab/topology/mode.ts'
import type { Topology } from '../../lab/topology/topology.ts'
import type { EntrySink, FindingEntry, Outline } from '../../node/watch/entries.ts'
import { hostNowUs } from '../../node/watch/host-clock.ts'
import type { DeviationKind, Verdict } from '../../stack/base/verdict.ts'
import type { CodeStatus, LoadStatus } from '../timeline/api-types.ts'
import type { LabControls } from './service/page-source.ts'

export interface Feed {
  readonly outline: Outline
  /** Origin of the entries, for display. */
  readonly origin: string
  /** Null unless a lab runs. They work only until {@link run} has ended. */
  readonly controls: LabControls | null
  /** For a lab that {@link run} starts: resolves once the lab is up, and other commands can reach it. */
  readonly started?: Promise<void>
  /** For a lab that restarts when its files are saved. It changes, and so do `controls`. */
  readonly code?: CodeStatus
  /** For a recording. It changes during {@link run}. */
  readonly read?: Omit<LoadStatus, 'isLoading'>
  /** Set to false before {@link run} if no packets and no plumbing are needed. The sink may still get some. */
  hasPackets?: boolean
  /** The kinds of deviation that the lab asks for. */
  readonly expect?: readonly DeviationKind[] | undefined
  /** Reads the verdict, and never rejects. For a lab that this feed runs itself, it is complete when `run` has ended. */
  verdict?(): Promise<Verdict>
  /** Does the slow first steps of {@link run}, for a caller that limits its time. `run` must follow. */
  prepare?(signal: AbortSignal): Promise<void>
  /**
   * Feeds the sink, in an order that no message contradicts, until the entries end or the signal aborts.
   * @param onOutline - called when the lab has changed; the entries then begin anew. Without it the first outline stays
   */
  run(sink: EntrySink, signal: AbortSignal, onOutline?: (outline: Outline) => void): Promise<void>
}

/** The {@link Feed.origin} of a lab in one process. */
export const originInOneProcess = (topology: Topology): string =>
  capabilitiesOf(topology).hasVirtualTime ? `virtual time, seed ${topology.seed}` : 'one process'

export const finding = (text: string, isProblem = false): FindingEntry[] => [
  { type: 'finding', us: hostNowUs(), text, isProblem },
]
