/** Checks the options of a read. A wrong one that is ignored gives a wrong result. */
import { StackError } from '../../../stack/base/errors.ts'
import { FULL_RANGE } from '../protocol/requests.ts'
import { type Range, SortOrder, SortTarget } from '../protocol/store-types.ts'
import { isByKey } from '../state/range.ts'
import type { StoreCallOptions } from './abortable.ts'
import { checkOptions, requireArgument } from './arguments.ts'
import type { WithKeys } from './text-keys.ts'

/** Options of the calls that read a range: the fields of a {@link Range}, with keys as text or bytes. */
export interface StoreReadOptions extends WithKeys<Partial<Omit<Range, 'limit'>>>, StoreCallOptions {
  /** The most keys to return. As in etcd, 0 or less means no limit. */
  readonly limit?: bigint | number
}

type Rule = readonly [isValid: (value: unknown) => boolean, hint: string]

const oneOf = (name: string, values: Readonly<Record<string, number>>): Rule => [
  value => Object.values(values).includes(value as number),
  `write one of ${Object.keys(values)
    .map(key => `${name}.${key}`)
    .join(', ')}; import ${name} from putnext/store`,
]
const isHyper = (value: unknown): boolean => typeof value === 'bigint' && BigInt.asIntN(64, value) === value
const REVISION: Rule = [isHyper, 'write a revision as a bigint, such as 5n']
const FLAG: Rule = [value => typeof value === 'boolean', 'write true or false']

const RULES: Readonly<Record<string, Rule>> = {
  limit: [value => isHyper(value) || Number.isSafeInteger(value), 'write a whole number, or 0 for no limit'],
  bytes: [
    value => typeof value === 'number' && value >>> 0 === value,
    'write a whole number below 2 ** 32, such as 65536, or 0 for no limit',
  ],
  revision: REVISION,
  order: oneOf('SortOrder', SortOrder),
  target: oneOf('SortTarget', SortTarget),
  keysOnly: FLAG,
  countOnly: FLAG,
  minModRevision: REVISION,
  maxModRevision: REVISION,
  minCreateRevision: REVISION,
  maxCreateRevision: REVISION,
} satisfies Record<Exclude<keyof Range, 'key' | 'end'>, Rule>

const OPTION_NAMES = [...Object.keys(FULL_RANGE), 'signal']

const formatValue = (value: unknown): string =>
  typeof value === 'string' ? `'${value}'` : `${String(value)}${typeof value === 'bigint' ? 'n' : ''}`

/**
 * @returns the fields that are given, without those that are undefined
 * @throws StackError `ERR_BAD_ARGUMENT`
 */
export function parseReadOptions(call: string, given: StoreReadOptions | null): WithKeys<Partial<Range>> {
  if (given === null) return {}
  requireArgument(typeof given === 'object', `${call} takes its options as an object`, 'as in { limit: 10 }')
  requireArgument(
    !('reverse' in given),
    `${call}: unknown option "reverse"`,
    'write order: SortOrder.SORT_DESCENDING',
  )
  checkOptions(call, given, OPTION_NAMES)
  const wanted: Record<string, unknown> = {}
  for (const [name, value] of Object.entries(given)) {
    if (value === undefined || name === 'signal') continue
    const rule = RULES[name]
    if (rule !== undefined && !rule[0](value))
      throw new StackError('ERR_BAD_ARGUMENT', `${call}: "${name}" cannot be ${formatValue(value)}`, {
        hint: rule[1],
      })
    wanted[name] = value
  }
  // As in etcd, a negative limit is none, and a negative revision is the latest.
  const { limit = 0, revision = 0n } = given
  const range = { ...wanted, limit: limit > 0 ? BigInt(limit) : 0n, revision: revision > 0n ? revision : 0n }
  if (given.bytes)
    requireArgument(
      isByKey({ ...FULL_RANGE, ...range }),
      `${call}: "bytes" works only in ascending order of keys`,
      'use "limit" in its place',
    )
  return range
}
