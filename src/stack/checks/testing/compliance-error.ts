/** A mistake in a module's code, as opposed to its symptoms. One mistake often breaks many rules. */
import type { Dblk } from '../../streams/mblk/mblk.ts'

/** The evidence from which the suite finds a mistake's line. */
export interface Evidence {
  /** The file and line, if they are known already. */
  readonly place?: string | null
  /** A block that the module misused. The line is where it was allocated, was last used, had its bytes taken, or was written. */
  readonly block?: readonly [dblk: Dblk, use: 'allocated' | 'used' | 'viewed' | 'written']
  /** The name of the module's function that has the mistake. */
  readonly procedure?: string
  /** Further lines for the report, such as the packet at which the module failed. */
  readonly details?: string | undefined
}

export class ModuleMistake extends Error {
  override readonly name = 'ModuleMistake'
  /** The mistake and its remedy, without the place. */
  readonly text: string
  readonly clue: Evidence

  constructor(text: string, clue: Evidence = {}, options?: ErrorOptions) {
    const headline = clue.place ? `${clue.place}: ${text}` : text
    super(clue.details === undefined ? headline : `${headline}\n${clue.details}`, options)
    this.text = text
    this.clue = clue
  }
}

/** The module's `open` threw, which may only mean that the suite gave it no options. */
export class ModuleOpenError extends ModuleMistake {}

export const sharedWriteError = (dblk: Dblk, details?: string): ModuleMistake =>
  new ModuleMistake(
    'the module writes to a block whose bytes are shared. First call mp = unshare(mp), and write to bytes(mp)',
    { block: [dblk, 'viewed'], details },
  )
