/** Compares the wall clocks of a lab's machines, which must agree on the time at which a certificate begins. */
import { StackError } from '../../stack/base/errors.ts'

/** Time by which a new certificate is dated back, in ms. */
const SKEW_MAX_MS = 60_000

/** Bounds of the time by which a machine's clock is ahead of the launcher's, in ms. */
export interface ClockOffset {
  readonly name: string
  readonly minMs: number
  readonly maxMs: number
}

/** @throws StackError `ERR_BAD_CONFIG` if two clocks certainly differ too much, the launcher's included */
export function checkClocks(machines: readonly ClockOffset[]): void {
  const all = [...machines, { name: 'this machine', minMs: 0, maxMs: 0 }]
  const ahead = all.reduce((a, b) => (b.minMs > a.minMs ? b : a))
  const slowest = all.reduce((a, b) => (b.maxMs < a.maxMs ? b : a))
  const skewMs = ahead.minMs - slowest.maxMs
  if (skewMs > SKEW_MAX_MS)
    throw new StackError(
      'ERR_BAD_CONFIG',
      `the clock of ${slowest.name} is ${Math.round(skewMs / 1_000)} s behind that of ${ahead.name}, so it would refuse the lab's certificates`,
      { hint: `set the clocks, as with NTP: with "trust", they must agree within ${SKEW_MAX_MS / 1_000} s` },
    )
}
