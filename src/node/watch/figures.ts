/** Rates and times for people. */
import { inUnits } from '../../stack/base/text/size.ts'

export const bitsText = (perSecond: number): string =>
  inUnits(perSecond, 1_000, ['bit/s', 'kbit/s', 'Mbit/s', 'Gbit/s'])
export const usText = (us: number): string => inUnits(us, 1_000, ['µs', 'ms', 's'])
export const msText = (ms: number): string => `${Number(ms.toPrecision(3))} ms`
