/** Serving while one holds a lease, in turns with others. */
import { delay } from '../../../stack/base/delay.ts'
import type { Lease, LeaseTime } from './lease.ts'

interface LeaseLoop {
  isStopped(): boolean
  acquire(): Promise<Lease>
  /** Resolves when the lease is lost or the service ends. */
  serve(lease: Lease): Promise<void>
  /** Reports a failure of either. @returns the pause before the next try, in ms */
  onTrouble(error: unknown): number
}

/** Acquires, serves and releases, again and again. */
export async function runLeaseLoop(time: LeaseTime, turns: LeaseLoop): Promise<void> {
  while (!turns.isStopped())
    try {
      const lease = await turns.acquire()
      // A lease is renewed automatically, so a leaked one would never expire.
      await turns.serve(lease).finally(() => lease.release().catch(() => {}))
    } catch (error) {
      if (!turns.isStopped()) await delay(time, turns.onTrouble(error))
    }
}
