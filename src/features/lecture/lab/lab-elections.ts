/** Elections in a simulated lab, step by step. */

import {
  formatStep,
  type StepDocument,
  stepDocument,
} from '../../../distributed/lecture/election/step-reports.ts'
import { Player, type Plays } from '../../../lab/player/player.ts'
import type { NodeHost } from '../../../node/node-host.ts'
import { electionOf } from '../node-election.ts'

export interface ElectionStep extends StepDocument {
  /** Virtual time of the step, in seconds. */
  readonly seconds: number
}

export interface ElectionReports {
  /** The steps of election members, in order. */
  readonly elections: readonly ElectionStep[]
}

export class LabElections extends Player {
  override readonly order = 40
  readonly plays: Plays = { elect: ({ targets }) => this.begin(this.lab.node(targets[0]!)) }
  private readonly steps: ElectionStep[] = []

  override started(node: NodeHost): void {
    const election = electionOf(node)
    election?.watch(step => {
      const seconds = Math.round(this.world.nowMs * 1_000) / 1e6
      this.steps.push({ seconds, ...stepDocument(step, election.members) })
      this.stage.log(`${seconds.toFixed(3)} s: ${formatStep(step, election.members)}`)
    })
  }

  private begin(node: NodeHost): void {
    const election = electionOf(node)
    if (election === null) this.stage.log(`${node.name} is not a member of elections`)
    // A disk error is already reported in the node's log.
    else election.call().catch(() => {})
  }

  override isBusy(): boolean {
    return this.lab.names.some(name => electionOf(this.lab.node(name))?.isUnderWay)
  }

  override report(): ElectionReports {
    return { elections: this.steps }
  }
}
