/** What chance does to a packet. The numbers are drawn in a fixed order, so that a seed gives the same fates. */
import type { Random } from '../../base/prng.ts'
import type { ImpairSettings } from './impair-options.ts'
import type { LossModel } from './loss-model.ts'

export const INTACT = 0
export const LOST = 1
/** These two are bits, and can occur together. */
export const DUPLICATED = 2
export const CORRUPTED = 4

export function sampleOutcome(settings: ImpairSettings, loss: LossModel, random: Random): number {
  if (loss.loses(settings, random)) return LOST
  const { duplicate, corrupt } = settings
  const outcome = duplicate > 0 && random.unit() < duplicate ? DUPLICATED : INTACT
  return corrupt > 0 && random.unit() < corrupt ? outcome | CORRUPTED : outcome
}
