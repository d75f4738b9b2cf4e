/** Whether clients can reach an address at which a service of this node answers, or would answer after a failover. */

import { type AddressLinks, isDown } from '../../node/links/link-status.ts'

export class ServedAddress {
  readonly address: string
  private readonly links: AddressLinks
  /** The last link with the address's subnet. If that is gone, a default route on another link is no substitute. */
  private homeLink: string | null = null

  constructor(links: AddressLinks, address: string) {
    this.links = links
    this.address = address
  }

  /** Returns a sentence while clients cannot reach the address here. */
  problem(): string | null {
    const { address } = this
    const link = this.links.linkOf?.(address)
    if (link === undefined) return null
    if (link?.isOnLink) this.homeLink = link.name
    else if (this.homeLink !== null)
      return `the link ${this.homeLink} of ${address} is gone, or has lost its subnet`
    if (link === null) return `this node has no link for ${address}`
    return isDown(link) ? `the link ${link.name} of ${address} is down` : null
  }

  /** Whether the holder of a virtual address must take it again, as after its link was replaced. */
  get isMisplaced(): boolean {
    const link = this.links.linkOf?.(this.address)
    return link?.isHeld === false && !link.isOwn && this.problem() === null
  }
}

/** Returns the problem of the first address that has one. Each is asked, so that it learns its link. */
export const firstAddressProblem = (addresses: readonly ServedAddress[]): string | null =>
  addresses.map(each => each.problem()).find(problem => problem !== null) ?? null

/** Leaves out the addresses whose links are down, unless that would leave none. */
export function preferLinksUp(links: AddressLinks, addresses: readonly string[]): readonly string[] {
  const working = addresses.filter(address => {
    const link = links.linkOf?.(address) ?? null
    return link === null || !isDown(link)
  })
  return working.length > 0 ? working : addresses
}

/**
 * Makes a health check for a service whose clients may be on any link. A link that was never up is a spare one.
 * @param addresses - returns the node's addresses
 */
export function lostLinkCheck(links: AddressLinks, addresses: () => readonly string[]): () => string | null {
  let used: readonly string[] = []
  return () => {
    const all = addresses().flatMap(address => links.linkOf?.(address) ?? [])
    const lost = all.find(link => isDown(link) && used.includes(link.name))
    used = all.filter(link => !isDown(link) || used.includes(link.name)).map(({ name }) => name)
    return lost === undefined ? null : `the link ${lost.name} is down`
  }
}
