/** Numbers for display. */

export { bitsText, msText } from '../../node/watch/figures.ts'
export { bytesText } from '../../stack/base/text/quantities.ts'

/** The first use of `toLocaleString` would delay a click by 20 ms. */
export const countText = (count: number): string => `${Math.round(count)}`.replace(/\B(?=(\d{3})+$)/g, ',')
/** "1 packet", "2 packets" */
export const counted = (count: number, noun: string): string =>
  `${countText(count)} ${noun}${Math.round(count) === 1 ? '' : 's'}`
export const secondsText = (seconds: number): string => `${seconds.toFixed(3)} s`
