/** Numbers for people. */

function scaled(value: number, step: number, units: readonly string[]): string {
  const power = Math.max(0, Math.min(units.length - 1, Math.floor(Math.log(value) / Math.log(step))))
  return `${Number((value / step ** power).toPrecision(3))} ${units[power]}`
}

export const bitsText = (perSecond: number): string =>
  scaled(perSecond, 1_000, ['bit/s', 'kbit/s', 'Mbit/s', 'Gbit/s'])
export const bytesText = (bytes: number): string => scaled(bytes, 1_024, ['B', 'KiB', 'MiB', 'GiB'])
export const countText = (count: number): string => Math.round(count).toLocaleString('en')
export const secondsText = (seconds: number): string => `${seconds.toFixed(3)} s`
