/**
 * The hosts that may hold locks, kept on stable storage. Locks are lost when their server stops. The next server
 * notifies these hosts so that they reclaim their locks, and grants no other locks during a grace period.
 */

import { readFile } from 'node:fs/promises'
import { replaceFile } from '../../../../distributed/base/whole-file.ts'
import { XdrBytes } from '../../../../distributed/rpc/xdr/bytes.ts'
import { HostDisk } from '../../../../stack/machine/disk.ts'
import { HOSTS, type LockingHost, storedHostsXdr } from './nlm-types.ts'

export class LockingHosts {
  /** This server's state number: odd, and higher than the previous server's. */
  readonly state: number
  /** The hosts recorded by the previous server. */
  readonly former: readonly LockingHost[]
  /** Settled when the file is up to date. */
  written: Promise<void> = Promise.resolve()
  private readonly file: string
  private readonly hosts = new Map<string, LockingHost>()

  private constructor(file: string, state: number, former: readonly LockingHost[]) {
    this.file = file
    this.state = state
    this.former = former
    for (const host of former) this.hosts.set(host.address, host)
  }

  static async read(file: string, wallMs: number): Promise<LockingHosts> {
    const { state, hosts } = await readFile(file)
      .then(bytes => new XdrBytes().decode(storedHostsXdr, bytes).known)
      .catch(() => ({ state: 0, hosts: [] }))
    // Use the clock as a lower bound: the previous server may have stopped before writing its state number.
    return new LockingHosts(file, Math.max(state + 2, Math.floor(wallMs / 1_000) & 0x3fff_ffff) | 1, hosts)
  }

  /** @returns once the host is on stable storage; false if there are too many hosts */
  async add(host: LockingHost): Promise<boolean> {
    if (!this.hosts.has(host.address)) {
      if (this.hosts.size >= HOSTS) return false
      this.hosts.set(host.address, host)
      this.write()
    }
    await this.written
    return true
  }

  /** Forgets the hosts that hold no lock. */
  retainOnly(addresses: ReadonlySet<string>): Promise<void> {
    const idle = [...this.hosts.keys()].filter(address => !addresses.has(address))
    for (const address of idle) this.hosts.delete(address)
    if (idle.length > 0) this.write()
    return this.written
  }

  /** Writes the list. If the directory is unwritable, locks work but are not reclaimed after a restart. */
  write(): void {
    const { file, state } = this
    const store = async (): Promise<void> => {
      const known = { state, hosts: [...this.hosts.values()] }
      await replaceFile(new HostDisk(null), file, new XdrBytes().encode(storedHostsXdr, { format: 1, known }))
    }
    this.written = this.written.then(store).catch(() => {})
  }
}
