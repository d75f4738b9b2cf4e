/** Checks the values of an impairment as a user has written them. */

import { asNumber, FORMATTERS, READERS, readSettings, type WrittenKey } from './impair-options.ts'
import { withoutPreset } from './impair-presets.ts'

/** Checks each value by itself. An empty one stands for none. @throws StackError `ERR_BAD_CONFIG` */
export function checkImpairValues(values: Readonly<Record<string, string>>): void {
  const written = Object.entries(values).filter(
    ([key, value]) => value !== '' || !(key === 'preset' || Object.hasOwn(READERS, key)),
  )
  readSettings('', withoutPreset(Object.fromEntries(written), 'out'), [])
}

/**
 * Adds the implied unit to plain numbers in written settings: a loss of 0.3 becomes 30%, and a delay of 10 becomes
 * 10ms.
 */
export function withUnits(written: Readonly<Record<string, unknown>>): Record<string, unknown> {
  const withUnit = (key: string, value: unknown): unknown => {
    const name = key as WrittenKey
    const number = asNumber(value)
    const text =
      Object.hasOwn(FORMATTERS, key) && typeof number === 'number' && number !== 0 ? FORMATTERS[name] : null
    const setting = text == null ? undefined : READERS[name][0](number)
    return setting === undefined ? value : text!(setting as number)
  }
  return Object.fromEntries(Object.entries(written).map(([key, value]) => [key, withUnit(key, value)]))
}
