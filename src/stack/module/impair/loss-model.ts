/** Decides which packets are lost: independently, or in bursts by the two states of the Gilbert-Elliott model. */
import type { Random } from '../../base/prng.ts'
import type { ImpairSettings } from './impair-options.ts'

export class LossModel {
  private isBad = false

  loses({ loss, lossBurst, gemodel }: ImpairSettings, random: Random): boolean {
    if (gemodel !== null) return random.unit() < gemodel[this.step(gemodel[0], gemodel[1], random) ? 2 : 3]
    if (lossBurst === 0 || loss === 1) return loss > 0 && random.unit() < loss
    return this.step(loss / (lossBurst * (1 - loss)), 1 / lossBurst, random)
  }

  /** @returns whether the state was bad before the step: as in netem, that state decides about this packet */
  private step(toBad: number, toGood: number, random: Random): boolean {
    const { isBad } = this
    if (random.unit() < (isBad ? toGood : toBad)) this.isBad = !isBad
    return isBad
  }
}
