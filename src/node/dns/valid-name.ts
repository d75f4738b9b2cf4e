/** The names that DNS can carry. */

import { NAME_BYTES_MAX } from './constants.ts'

/** Whether text is a name that can be queried. */
export function isDnsName(name: string): boolean {
  const labels = name.replace(/\.$/, '').split('.')
  const isEach = labels.every(label => /^[!-[\]-~]{1,63}$/.test(label))
  return isEach && name.length < NAME_BYTES_MAX - 1
}
