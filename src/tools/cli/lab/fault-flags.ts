/** The flags of `lab fault` that stand for options of an event. */
import { IMPAIR_KEYS, type ImpairKey } from '../../../stack/module/impair/impair-keys.ts'

interface FaultFlag extends ImpairKey {
  readonly flag: string
  readonly key: string
  /** The option's value, if the flag takes none. */
  readonly means?: string
}

export const FAULT_FLAGS: readonly FaultFlag[] = [
  { flag: 'from', key: 'from', value: 'NODE', summary: 'down, impair, clear: only what this end sends' },
  { flag: 'keep', key: 'keep', value: null, means: 'yes', summary: 'impair: change only the named values' },
  ...Object.entries(IMPAIR_KEYS).map(([key, { value, summary }]) => {
    const flag = key.replace(/[A-Z]/g, letter => `-${letter.toLowerCase()}`)
    return { flag, key, value, means: 'true', summary: `impair: ${summary}` }
  }),
  { flag: 'no-ecn', key: 'ecn', value: null, means: 'false', summary: 'impair: fq_codel only drops' },
]
