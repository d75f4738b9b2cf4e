/**
 * The second lease of `putnext lease run`, held until the program has ended. A revoked lease goes to the next in line at
 * once, while its holder's program still runs. The next `lease run` then waits for this one.
 */
import { Leases } from './leases.ts'

export const RUNNING_ROOT = 'lease-run/'

export class RunningLeases extends Leases {
  protected override readonly root = RUNNING_ROOT
}
