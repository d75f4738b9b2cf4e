/** Measures the links of a simulated lab while its workloads run. */

import type { NodeHost } from '../../node/node-host.ts'
import { UseMeters } from '../../stack/module/impair/use-meters.ts'
import { linkReports, type ProcessUse } from '../flows/link-sums.ts'
import { MeasuredPeriod } from '../flows/measured-period.ts'
import type { RunReports } from '../flows/played-workloads.ts'
import { Player, type Plays } from '../player/player.ts'

export class LabLinks extends Player {
  override readonly order = 25
  /** Ending the other players takes virtual time. */
  override readonly endOrder = -1
  readonly plays: Plays = {}
  readonly period = new MeasuredPeriod<ProcessUse[]>({
    begin: fromUs => this.begin(fromUs),
    read: () => [...this.meters].map(([process, meters]) => ({ process, uses: meters.read() })),
  })
  /** The latest stack of each node, also if it has ended. */
  private readonly stacks = new Map<string, NodeHost['runtime']>()
  private readonly meters = new Map<string, UseMeters>()
  /** Null until a workload starts. */
  private fromUs: number | null = null

  override started({ name, runtime }: NodeHost): void {
    this.stacks.set(name, runtime)
    if (this.meters.has(name)) this.meters.get(name)!.attach(runtime)
    else if (this.fromUs !== null) this.measure(name, this.fromUs)
  }

  private begin(fromUs: number): void {
    this.fromUs = fromUs
    for (const name of this.stacks.keys()) this.measure(name, fromUs)
  }

  private measure(name: string, fromUs: number): void {
    this.meters.get(name)?.close()
    this.meters.set(
      name,
      new UseMeters(this.stacks.get(name)!, Math.round(fromUs - this.world.nowMs * 1_000)),
    )
  }

  override end(): undefined {
    this.period.end()
  }

  override report(): Pick<RunReports, 'links'> {
    return { links: linkReports(this.stage.topology, this.period.end() ?? []) }
  }
}
