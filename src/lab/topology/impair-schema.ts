/** The shape of `impair` in lab files. The module `impair` parses and validates the values. */
import * as v from 'valibot'
import { IMPAIR_KEYS } from '../../stack/module/impair/impair-keys.ts'

const flag = v.optional(v.boolean())
const setting = v.optional(v.union([v.string(), v.number()]))

type ImpairEntries = {
  -readonly [Key in keyof typeof IMPAIR_KEYS]: (typeof IMPAIR_KEYS)[Key]['value'] extends null
    ? typeof flag
    : typeof setting
}

const entries = Object.entries(IMPAIR_KEYS).map(([key, { value, summary }]) => {
  const text = summary.charAt(0).toUpperCase() + summary.slice(1)
  return [key, value === null ? v.pipe(flag, v.description(text)) : v.pipe(setting, v.description(text))]
})

export const impairSchema = v.pipe(
  v.strictObject(Object.fromEntries(entries) as ImpairEntries),
  v.description(
    'Latency, packet loss, bandwidth and other impairments of each direction, as {delay: 10ms, loss: 0.5%}',
  ),
)
