/** What a file server needs to do its job: its directories, and the link of the address that its clients use. */

import { SerialTask } from '../../../distributed/base/serial-task.ts'
import { firstAddressProblem, ServedAddress } from '../../../distributed/serving/served-address.ts'
import type { AddressLinks } from '../../../node/links/link-status.ts'
import type { TimeSource } from '../../../stack/base/delay.ts'
import { ExportHealth } from './export-health.ts'
import type { NfsServerOptions } from './server.ts'

/** Pause between two examinations of the directories, in ms. */
const CHECK_MS = 250

export class ServerHealth {
  readonly directories: ExportHealth
  readonly virtualAddress: ServedAddress | null
  private readonly links: AddressLinks
  private readonly addresses: ServedAddress[] = []
  private readonly checker: SerialTask

  constructor(time: TimeSource, links: AddressLinks, { exports, address, virtualAddress }: NfsServerOptions) {
    this.links = links
    this.directories = new ExportHealth(exports)
    this.virtualAddress = virtualAddress === undefined ? null : new ServedAddress(links, virtualAddress)
    if (this.virtualAddress !== null) this.addresses.push(this.virtualAddress)
    if (address !== undefined && !['0.0.0.0', '::'].includes(address) && !address.includes('%'))
      this.addresses.push(new ServedAddress(links, address))
    this.checker = new SerialTask(time, async () => {
      await this.directories.examine()
      this.checker.schedule(CHECK_MS)
    })
    this.checker.trigger()
  }

  /** Returns a sentence while this node could not serve. */
  problem(): string | null {
    const lostLink = firstAddressProblem(this.addresses)
    return this.fatalProblem() ?? lostLink ?? this.missingSubnet()
  }

  /** Returns a sentence while this node could not even serve clients at its other addresses. */
  fatalProblem(): string | null {
    const virtual = this.virtualAddress?.address
    if (virtual !== undefined && this.links.linkOf?.(virtual)?.isOwn)
      return `the virtual address ${virtual} is a fixed address of this node: choose one that no node has`
    return this.directories.problem
  }

  /** Clients find the virtual address by ARP or neighbour discovery, so no gateway leads them to it. */
  private missingSubnet(): string | null {
    const virtual = this.virtualAddress?.address
    if (virtual === undefined || this.links.linkOf?.(virtual)?.isOnLink !== false) return null
    return `no link has the subnet of ${virtual}: give the clients' link an address in it, or a route to it without a gateway`
  }

  end(): void {
    this.checker.end()
  }
}
