/** Reads CLOCK_MONOTONIC, which all processes and threads of a host share, in µs. */
export function hostNowUs(): number {
  const time = process.hrtime()
  return time[0] * 1e6 + Math.floor(time[1] / 1e3)
}
