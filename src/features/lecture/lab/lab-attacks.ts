/** Attacks in a simulated lab. The lab file alone decides whether one succeeds: by `trust`, or by a filter. */

import type { Attack, AttackOutcome, AttackScene } from '../../../distributed/lecture/attacks/bank.ts'
import { markProgram, Player, type Plays, type ResultLine, runtimeEnd } from '../../../lab/player/player.ts'
import { labAuthorityOf } from '../../trust/lab/in-lab.ts'
import type { AttackName } from './events.ts'

export interface AttackReport {
  readonly that: AttackName
  readonly target: string
  /** Null if the story could not be played to its end. */
  readonly outcome: AttackOutcome | null
}

let loaded: Readonly<Record<AttackName, Attack>> | null = null

/** Loads the attacks, with certificates and TLS. That takes real time, so a lab that will need them does it first. */
async function loadAttacks(): Promise<NonNullable<typeof loaded>> {
  loaded = (await import('../../../distributed/lecture/attacks/attacks.ts')).attacks
  return loaded
}

export interface AttackReports {
  readonly attacks: readonly AttackReport[]
}

export class LabAttacks extends Player {
  override readonly order = 70
  readonly plays: Plays = {
    attack: ({ targets, options }) => this.begin(targets, options['that'] as AttackName),
  }
  /** Runs the attacks one at a time, since they share the attacker's node. */
  private last: Promise<unknown> = Promise.resolve()
  private readonly reported: AttackReport[] = []

  override async prepare(): Promise<void> {
    if (this.stage.topology.events?.some(({ action }) => action === 'attack')) await loadAttacks()
  }

  private begin(names: readonly string[], that: AttackName): void {
    this.last = this.last.then(async () => {
      this.reported.push({ that, target: names[2]!, outcome: await this.play(names, that) })
    })
  }

  private async play(names: readonly string[], that: AttackName): Promise<AttackOutcome | null> {
    const [client, attacker, bank] = names as [string, string, string]
    try {
      const attacks = loaded ?? (await loadAttacks())
      const scene = this.sceneOf(names)
      const dead = scene.nodes.map(async node => {
        await runtimeEnd(node)
        throw new Error(`${node.name} has ended`)
      })
      this.log(`${client} calls ${bank}; ${attacker} ${attacks[that].plan}`)
      markProgram(this.lab, attacker, attacks[that].plan)
      const outcome = await Promise.race([attacks[that].play(scene), ...dead])
      this.log(`the attack on ${bank} ${outcome.succeeded ? 'succeeded' : 'failed'}: ${outcome.text}`)
      markProgram(this.lab, attacker, `${outcome.succeeded ? 'succeeds' : 'fails'}: ${outcome.text}`)
      return outcome
    } catch (error) {
      this.log(`the attack on ${bank} could not be played: ${(error as Error).message}`)
      return null
    }
  }

  private sceneOf(names: readonly string[]): AttackScene {
    const { world, log } = this
    const { lab } = this
    const nodes = [lab.node(names[0]!), lab.node(names[1]!), lab.node(names[2]!)] as const
    const { network } = nodes[1]
    return {
      world,
      log,
      nodes,
      addresses: names.map(name => this.addressOf(name)),
      takeAddress(address) {
        network.holdAddress?.(address)
        return () => network.releaseAddress?.(address)
      },
      certify: subject => labAuthorityOf(lab)!.issue(subject),
    }
  }

  override findings(): (readonly [unknown, ResultLine])[] {
    return this.reported.map(report => [report, attackLine(report)])
  }

  override finish(): Promise<unknown> {
    return this.last
  }

  override report(): AttackReports {
    return { attacks: this.reported }
  }
}

function attackLine({ target, outcome }: AttackReport): ResultLine {
  const result =
    outcome === null
      ? 'could not be played'
      : `${outcome.succeeded ? 'succeeded' : 'failed'}: ${outcome.text}`
  return { text: `the attack on ${target} ${result}`, isProblem: outcome?.succeeded !== false }
}
