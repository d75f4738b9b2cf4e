/** Tells a reader how to read an axis. */
import type { PlotAxis } from '../../plot/axis.ts'
import type { Better } from '../harness/figures.ts'

/** @param quantity - with its unit */
export function axisTitle(quantity: string, { isLog }: Pick<PlotAxis, 'isLog'>, better: Better): string {
  const hints = [...(better === null ? [] : [`${better} is better`]), ...(isLog ? ['log scale'] : [])]
  return hints.length === 0 ? quantity : `${quantity} (${hints.join('; ')})`
}
