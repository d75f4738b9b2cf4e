/** Locks a file on a Putnext file server, whichever NFS client the program writes with. */

import { within } from '../../../distributed/base/serial-task.ts'
import { XdrBytes } from '../../../distributed/rpc/xdr/bytes.ts'
import type { StoreClient } from '../../../distributed/store/client/client.ts'
import type { Lease, LeaseTime } from '../../../distributed/store/lease/lease.ts'
import { type LeaseOptions, Leases } from '../../../distributed/store/lease/leases.ts'
import { formatAddress, parseAddress } from '../../../stack/base/address/address.ts'
import { unlessAborted } from '../../../stack/base/delay.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import { LOCK_CALLERS, LOCKS } from '../service/file/locks.ts'
import { storedCallersXdr, storedLockXdr } from '../service/locks-types.ts'

/**
 * Timeout for a lock to be granted, in ms. A server failover takes ten seconds, and changes in progress must finish.
 */
const GRANT_MS = 30_000
/** Longest wait for the release of a lock that was not granted, in ms. The release goes on afterwards. */
const RELEASE_MS = 2_000

/** Options of {@link lockFile}. */
export interface FileLockOptions extends LeaseOptions {
  /** Address from which the holder's NFS client calls; any by default. */
  readonly address?: string
  /**
   * The holder's machine name, as in its NFS client's credentials; any by default. Either this or `address` is
   * required.
   */
  readonly machine?: string
  /**
   * Called if no client has called from `address` yet. Gets the addresses of known clients, in case one of those was
   * meant.
   */
  readonly onStranger?: (callers: readonly string[]) => void
}

/**
 * Acquires the lease `files/EXPORT/PATH`, and waits until the file server refuses changes of the file by others. A lock
 * on a directory covers everything in it. The lock ends with the lease.
 *
 * The server answers other clients with `NFS3ERR_JUKEBOX`, which makes them retry later. The parent directories of a
 * locked path cannot be moved or removed. Acquiring the lease directly does not lock the file.
 *
 * The lock also has a key under `nfs-lock/`. If that key is deleted or overwritten, the lease ends. The server restores
 * the key, and refuses others until the holder has released the lease or its TTL has passed. A standby server that
 * takes over before the key is restored does not know of the lock.
 * @param path - `EXPORT/PATH`, as clients mount it
 * @throws StackError `ERR_BAD_ARGUMENT`; `ERR_TIMED_OUT` no file server of this store has such an export, or none runs;
 * and the errors of `Leases.acquire`
 */
export async function lockFile(
  store: StoreClient,
  time: LeaseTime,
  path: string,
  options: FileLockOptions,
): Promise<Lease> {
  const { address: from = '', machine = '', onStranger, ...rest } = options
  const address = from === '' ? '' : canonicalAddress(from)
  if (address === '' && machine === '')
    throw new StackError('ERR_BAD_ARGUMENT', 'a lock needs the address or the machine of its holder')
  const location = path
    .split('/')
    .filter(name => name !== '')
    .join('/')
  const lease = await new Leases(store, time).acquire(`files/${location}`, rest)
  const waitForGrant = async (): Promise<void> => {
    const xdr = new XdrBytes()
    const key = LOCKS + location
    const value = xdr.encode(storedLockXdr, { format: 1, lock: { address, machine, isGranted: false } })
    const since = await lease.store.put(key, value, { lease: lease.holder.lease })
    const deadline = after(time.clock.now(), milliseconds(GRANT_MS))
    for await (const { changes } of store.watch(key, since, { progressMs: 1_000 })) {
      lease.check()
      options.signal?.throwIfAborted()
      const isGranted = changes.some(
        ({ now }) => now.createRevision !== 0n && xdr.decode(storedLockXdr, now.value).lock.isGranted,
      )
      if (isGranted) break
      if (time.clock.now() >= deadline)
        throw new StackError('ERR_TIMED_OUT', `no file server has locked ${location}`, {
          hint: 'look whether it exports that, uses this store, and runs',
        })
    }
    const callers = onStranger === undefined ? null : await store.get(LOCK_CALLERS + location)
    if (callers !== null) onStranger?.(xdr.decode(storedCallersXdr, callers.value).callers)
  }
  try {
    await unlessAborted(waitForGrant(), options.signal, lease.signal)
    return lease
  } catch (error) {
    await within(time, RELEASE_MS, lease.abandon())
    throw error
  }
}

/** @returns the address in the server's canonical form; any other spelling would lock out the holder too */
function canonicalAddress(text: string): string {
  const address = parseAddress(text)
  if (address !== null) return formatAddress(address).replace(/^::ffff:/, '')
  throw new StackError('ERR_BAD_ARGUMENT', `${JSON.stringify(text)} is not an address`, {
    hint: 'write the one from which the holder of the lock calls, as in 10.77.1.2',
  })
}
