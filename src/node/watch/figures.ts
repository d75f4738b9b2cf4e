/** Rates and times for display. */
import { formatInUnits } from '../../stack/base/text/quantities.ts'

export const bitsText = (perSecond: number): string =>
  formatInUnits(perSecond, 1_000, ['bit/s', 'kbit/s', 'Mbit/s', 'Gbit/s'])
export const usText = (us: number): string => formatInUnits(us, 1_000, ['µs', 'ms', 's'])
export const msText = (ms: number): string => `${Number(ms.toPrecision(3))} ms`
