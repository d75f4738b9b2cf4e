/** Elections in a simulated lab, step by step. */

import type { World } from '../../../lab/sim/world.ts'
import type { Node } from '../../../node/node.ts'
import { type StepDocument, stepDocument, stepText } from '../../lecture/election/step-reports.ts'

export interface ElectionStep extends StepDocument {
  /** Virtual time of the step, in seconds. */
  readonly seconds: number
}

export class LabElections {
  readonly steps: ElectionStep[] = []
  private readonly world: World
  private readonly say: (text: string) => void

  constructor(world: World, say: (text: string) => void) {
    this.world = world
    this.say = say
  }

  /** Called for each node that starts. */
  watch({ election }: Node): void {
    election?.watch(step => {
      const seconds = Math.round(this.world.nowMs * 1_000) / 1e6
      this.steps.push({ seconds, ...stepDocument(step, election.members) })
      this.say(`${seconds.toFixed(3)} s: ${stepText(step, election.members)}`)
    })
  }

  begin({ name, election }: Node): void {
    if (election === null) this.say(`${name} is not a member of elections`)
    // A disk error is already reported in the node's log.
    else election.call().catch(() => {})
  }
}
