/** Mistakes that trust a wall clock, each with the first seed to try. */
import type { Mistake } from '../support/sim/mistaken.ts'

export const MISTAKES: readonly (Mistake & { readonly seed: number })[] = [
  {
    name: 'the number of a revocation list is the time of day',
    file: 'src/features/trust/service/authority/revocation-lists.ts',
    right: 'time > records.listNumber ? time : records.listNumber + 1n',
    wrong: 'time',
    seed: 3,
  },
  {
    name: 'a node presents its new certificate at once',
    file: 'src/features/trust/service/authority/client/renewal.ts',
    right: 'if (!this.rotation.isReady(holder.chain[0]!, chain[0]!, this.clocks)) return',
    wrong: '',
    seed: 6,
  },
  {
    name: 'a certificate from a clock that was ahead is kept until it is due',
    file: 'src/features/trust/service/authority/client/rotation.ts',
    right: ' || authorityMs < current.fromMs',
    wrong: '',
    seed: 3,
  },
]
