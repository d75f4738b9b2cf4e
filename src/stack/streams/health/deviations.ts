/** The one place to which all parts of a stack report their deviations from the user's settings. */

import type { Deviation, Verdict } from '../../base/verdict.ts'
import { uniteVerdicts } from '../../base/verdict-sum.ts'

/** Most deviations that a stack lists. Beyond that, those of a kind are added up under one place. */
export const DEVIATIONS_MAX = 256
const OTHER_PLACES = 'other places'

/** Returns the part of the verdict that is known only when it is read, such as a counter of the kernel. */
export type VerdictProbe = () => Partial<Verdict>

/** The deviations of one stack, available as `runtime.deviations`. */
export class Deviations {
  /** A part that ends deletes its probe, and first passes its findings to {@link note}. */
  readonly probes = new Set<VerdictProbe>()
  private readonly noted = new Map<string, Deviation>()
  private ended: Verdict['lateness'] = []
  private readonly wallMs: () => number

  constructor(wallMs: () => number) {
    this.wallMs = wallMs
  }

  /** Adds the count to that of the same kind and place. Not for the data path: count there, and use a probe. */
  note(deviation: Omit<Deviation, 'lastMs'> & { readonly lastMs?: number }): void {
    const { kind, lastMs = this.wallMs() } = deviation
    const fits = this.noted.size < DEVIATIONS_MAX || this.noted.has(`${kind} ${deviation.place}`)
    const place = fits ? deviation.place : OTHER_PLACES
    const count = deviation.count + (this.noted.get(`${kind} ${place}`)?.count ?? 0)
    this.noted.set(`${kind} ${place}`, { ...deviation, place, count, lastMs })
  }

  /** Keeps the measured lateness of links that close. */
  keepLateness(lateness: Verdict['lateness']): void {
    this.ended = uniteVerdicts([{ lateness: this.ended }, { lateness }]).lateness.slice(-DEVIATIONS_MAX)
  }

  /** The verdict since the stack started. */
  read(): Verdict {
    // A probe may call `note`.
    const probed = [...this.probes].map(probe => probe())
    return uniteVerdicts([{ deviations: [...this.noted.values()], lateness: this.ended }, ...probed])
  }
}
