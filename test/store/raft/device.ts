/** A quorum device in the network of a group. Its state is durable whenever it answers. */
import { type DeviceReading, decide, NOTHING } from '../../../src/distributed/store/device/rule.ts'
import {
  type Answer,
  type Ask,
  QuestionKind,
  Verdict,
} from '../../../src/distributed/store/device/witness-types.ts'
import type { Network } from './network.ts'

/** No member has this id. */
export const DEVICE = 1_000n

export class Device {
  found: DeviceReading = NOTHING
  helped = 0
  private readonly network: Network

  constructor(network: Network) {
    this.network = network
  }

  ask(from: bigint, ask: Ask, hear: (answer: Answer) => void): void {
    this.network.carry(from, DEVICE, () => {
      const answer = this.answer(ask)
      const { question } = ask
      const isTrial = question.kind === QuestionKind.VOTE && question.vote.isTrial
      if (answer.verdict === Verdict.YES && question.kind !== QuestionKind.LOOK && !isTrial) this.helped++
      this.network.carry(DEVICE, from, () => hear(answer))
    })
  }

  private answer(ask: Ask): Answer {
    for (;;) {
      const decision = decide(this.found, ask)
      if ('answer' in decision) return decision.answer
      this.found = { revision: decision.next.revision, state: decision.next }
    }
  }
}
