/** The flags of `lab fault` that stand for options of an event. */
import { IMPAIR_KEYS, type ImpairKey } from '../../../stack/module/impair/impair-keys.ts'

interface FaultFlag extends ImpairKey {
  readonly flag: string
  readonly key: string
  /** The option's value, if the flag takes none. */
  readonly impliedValue?: string
}

export const FAULT_FLAGS: readonly FaultFlag[] = [
  {
    flag: 'from',
    key: 'from',
    value: 'NODE',
    summary: 'with down, impair or clear: affect only the packets that this node sends',
  },
  {
    flag: 'keep',
    key: 'keep',
    value: null,
    impliedValue: 'yes',
    summary: "with impair: change only the values that you give, and keep the link's other impairments",
  },
  ...Object.entries(IMPAIR_KEYS).map(([key, { value, summary }]) => {
    const flag = key.replace(/[A-Z]/g, letter => `-${letter.toLowerCase()}`)
    return { flag, key, value, impliedValue: 'true', summary: `with impair: ${summary}` }
  }),
  {
    flag: 'no-ecn',
    key: 'ecn',
    value: null,
    impliedValue: 'false',
    summary: 'with impair: make fq_codel drop packets instead of marking them with ECN',
  },
]
