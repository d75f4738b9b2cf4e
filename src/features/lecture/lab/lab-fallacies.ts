/**
 * Demonstrations in a simulated lab: a naive program that believes a fallacy of distributed computing does a job, then
 * a Putnext program does the same job.
 */

import { fallacies } from '../../../distributed/lecture/fallacies/fallacies.ts'
import type { Ending, Scene } from '../../../distributed/lecture/fallacies/scene.ts'
import { RpcError } from '../../../distributed/rpc/index.ts'
import { markProgram, Player, type Plays, type ResultLine, runtimeEnd } from '../../../lab/player/player.ts'
import type { LabEvent } from '../../../lab/topology/topology.ts'
import { Names } from '../../naming/service/names.ts'
import type { FallacyName } from './events.ts'

/** Time limit for each of the two programs, in ms of virtual time. */
const LIMIT_MS = 1_500_000

export interface BeliefReport {
  readonly that: FallacyName
  readonly sentence: string
  /** The naive program's outcome; null if it did not finish. */
  readonly naive: Ending | null
  readonly ours: Ending | null
}

export interface BeliefReports {
  /** Results of the fallacy demonstrations, for the naive program and for Putnext's. */
  readonly beliefs: readonly BeliefReport[]
}

export class LabFallacies extends Player {
  override readonly order = 60
  readonly plays: Plays = { believe: ({ targets, options }) => this.begin(targets, options) }
  /** The node whose program plays now. */
  private player = ''
  /** Runs the stories one at a time, so that they do not interfere. */
  private last: Promise<unknown> = Promise.resolve()
  private readonly reported: BeliefReport[] = []
  /** Whether a program that timed out is still running and holding its port. */
  private isStuck = false

  private readonly announce = (text: string): void => {
    this.log(text)
    markProgram(this.lab, this.player, `reports: ${text}`)
  }

  private begin(names: readonly string[], { that, times }: LabEvent['options']): void {
    this.last = this.last.then(() => this.playBoth(names, that as FallacyName, times))
  }

  private async playBoth(
    names: readonly string[],
    that: FallacyName,
    times: string | undefined,
  ): Promise<void> {
    const { statement, belief, remedy, naive, ours } = fallacies[that]
    this.player = names[0]!
    const scene = (): Scene => ({
      world: this.world,
      nodes: names.map(name => this.lab.node(name)),
      addresses: names.map(name => this.addressOf(name)),
      ...(times === undefined ? {} : { times: Number(times) }),
      log: this.announce,
      names: (store, node) => new Names(store, node.runtime),
    })
    this.announce(
      `the naive program believes that ${statement[0]!.toLowerCase()}${statement.slice(1)}: ${belief}`,
    )
    const first = await this.play('the naive program', naive, scene)
    this.announce(`our program does not: ${remedy}`)
    const second = await this.play('our program', ours, scene)
    this.reported.push({ that, sentence: statement, naive: first, ours: second })
  }

  /** @returns null if a node died, a request went unanswered, or the time limit was reached */
  private async play(who: string, action: (scene: Scene) => Promise<Ending>, scene: () => Scene) {
    if (this.isStuck) return null
    try {
      const ownScene = scene()
      const dead = ownScene.nodes.map(async node => {
        await runtimeEnd(node)
        throw new Error(`${node.name} has ended`)
      })
      const late = this.world.delay(LIMIT_MS).then(() => {
        this.isStuck = true
        throw new Error(
          `it was not done after ${LIMIT_MS / 60_000} minutes; give it less to do, as in times=10`,
        )
      })
      const outcome = await Promise.race([action(ownScene), late, ...dead])
      this.announce(`${who} ${outcome.text}`)
      return outcome
    } catch (error) {
      const isUnanswered = error instanceof RpcError && error.outcome !== 'answered'
      this.announce(
        `${who} did not get to its end: ${isUnanswered ? 'no answer came' : (error as Error).message}`,
      )
      return null
    }
  }

  override findings(): (readonly [unknown, ResultLine])[] {
    return this.reported.map(report => [report, beliefLine(report)])
  }

  override finish(): Promise<unknown> {
    return this.last
  }

  override report(): BeliefReports {
    return { beliefs: this.reported }
  }

  override lines(): ResultLine[] {
    return this.reported.map(beliefLine)
  }
}

function beliefLine({ sentence, naive, ours }: BeliefReport): ResultLine {
  const verdict = (isOk: boolean | undefined): string => (isOk === true ? 'did its work' : 'broke')
  return {
    text: `${sentence}? The naive program ${verdict(naive?.isWell)}, ours ${verdict(ours?.isWell)}.`,
    isProblem: naive?.isWell !== true || ours?.isWell !== true,
  }
}
