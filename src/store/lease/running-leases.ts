/**
 * The second lease of `putnext lease run`, held until the program has exited. A revoked lease passes to the next waiter
 * immediately, while the holder's program may still run. The next `lease run` then waits for this second lease.
 */
import { Leases } from './leases.ts'

export const RUNNING_ROOT = 'lease-run/'

export class RunningLeases extends Leases {
  protected override readonly root = RUNNING_ROOT
}
