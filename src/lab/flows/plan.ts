/** A workload, as a lab plays it. */

import type { FlowSchedule, FlowSettings } from '../../node/flows/orders.ts'

export interface WorkloadPlan {
  readonly senders: readonly string[]
  readonly receivers: readonly string[]
  readonly schedule: FlowSchedule
  readonly settings: FlowSettings
  /** The port of its sinks; null for one of the lab's choice. */
  readonly port: number | null
  /** The number of connections that stay open for each pair; null if each flow has its own. */
  readonly connections: number | null
  /** True if the source ports follow from the seed, because they decide the paths. */
  readonly hasSeededPorts?: boolean
  /** Time for which flows with a size may go on after the last one has started, in ms. */
  readonly timeoutMs: number
}
