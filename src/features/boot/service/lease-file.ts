/** The leases of all subnets, in a file of the service's directory. */

import { StateFile } from '../../../distributed/serving/state-file.ts'
import { formatV4Word } from '../../../stack/base/address/address.ts'
import type { Disk } from '../../../stack/machine/disk.ts'
import { type AddressLease, SubnetLeases } from './leases.ts'
import { type BootConfig, parseAddressWord, subnetsOf } from './settings.ts'

type SavedLease = Omit<AddressLease, 'address'> & {
  readonly address: string
  /** Name of the holder under `machines`, if it is listed. Older files do not have it. */
  readonly machine?: string | undefined
}

export class LeaseTables {
  readonly subnets: readonly SubnetLeases[]
  private readonly names: ReadonlyMap<string, string>

  constructor(config: BootConfig, saved: readonly SavedLease[] = []) {
    const fixed = new Map(
      Object.values(config.machines).map(({ mac, address }) => [mac, parseAddressWord(address)]),
    )
    this.names = new Map(Object.entries(config.machines).map(([name, { mac }]) => [mac, name]))
    const leases = saved.flatMap(({ machine = '', ...lease }) => {
      // The fixed address of a machine passes to its new card.
      const isOldCard = !this.names.has(lease.mac) && config.machines[machine]?.address === lease.address
      return isOldCard ? [] : { ...lease, address: parseAddressWord(lease.address) }
    })
    this.subnets = subnetsOf(config).map(subnet => new SubnetLeases(subnet, fixed, leases))
  }

  get changes(): number {
    return this.subnets.reduce((sum, { changes }) => sum + changes, 0)
  }

  get all(): SavedLease[] {
    return this.subnets.flatMap(({ byAddress }) =>
      [...byAddress.values()].map(lease => ({ ...lease, address: formatV4Word(lease.address) })),
    )
  }

  toJSON(): SavedLease[] {
    const retained = this.all.filter(({ state }) => state !== 'offered')
    return retained.map(lease => ({ ...lease, machine: this.names.get(lease.mac) }))
  }
}

/** The names begin with a dot, so the files are not served. @throws StackError as `StateFile.open` */
export const openLeases = (config: BootConfig, disk: Disk, folder: string): Promise<StateFile<LeaseTables>> =>
  StateFile.open(disk, folder, {
    name: '.leases',
    lock: '.leases.lock',
    title: 'putnext-leases',
    version: 1,
    owner: 'the boot service',
    damageHint: 'remove it: clients then get their addresses back as they renew',
    read: saved => new LeaseTables(config, saved as SavedLease[] | undefined),
  })
