/** Rates, sizes and times for people. */

function scaled(value: number, step: number, units: readonly string[]): string {
  const power = Math.max(0, Math.min(units.length - 1, Math.floor(Math.log(value) / Math.log(step))))
  return `${Number((value / step ** power).toPrecision(3))} ${units[power]}`
}

export const bitsText = (perSecond: number): string =>
  scaled(perSecond, 1_000, ['bit/s', 'kbit/s', 'Mbit/s', 'Gbit/s'])
export const bytesText = (bytes: number): string => scaled(bytes, 1_024, ['B', 'KiB', 'MiB', 'GiB'])
export const usText = (us: number): string => scaled(us, 1_000, ['µs', 'ms', 's'])
export const msText = (ms: number): string => `${Number(ms.toPrecision(3))} ms`
