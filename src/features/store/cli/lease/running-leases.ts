/**
 * The second lease that `putnext lease run` holds, until its program has exited. If the main lease is revoked, it
 * passes to the next waiter at once, while the old program may still run. So the next `lease run` also waits for this
 * second lease.
 */
import { Leases } from '../../../../distributed/store/lease/leases.ts'

export const RUNNING_ROOT = 'lease-run/'

export class RunningLeases extends Leases {
  protected override readonly root = RUNNING_ROOT
}
