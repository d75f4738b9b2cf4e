/** Numbers for people. */

function scaled(value: number, step: number, units: readonly string[]): string {
  const power = Math.max(0, Math.min(units.length - 1, Math.floor(Math.log(value) / Math.log(step))))
  return `${Number((value / step ** power).toPrecision(3))} ${units[power]}`
}

export const bitsText = (perSecond: number): string =>
  scaled(perSecond, 1_000, ['bit/s', 'kbit/s', 'Mbit/s', 'Gbit/s'])
export const bytesText = (bytes: number): string => scaled(bytes, 1_024, ['B', 'KiB', 'MiB', 'GiB'])
/** The first use of `toLocaleString` would delay a click by 20 ms. */
export const countText = (count: number): string => `${Math.round(count)}`.replace(/\B(?=(\d{3})+$)/g, ',')
/** "1 packet", "2 packets" */
export const counted = (count: number, noun: string): string =>
  `${countText(count)} ${noun}${Math.round(count) === 1 ? '' : 's'}`
export const secondsText = (seconds: number): string => `${seconds.toFixed(3)} s`
