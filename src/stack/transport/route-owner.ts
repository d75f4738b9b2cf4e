/** The routes that one service or protocol has added. They go when it stops or fails. */

/** A route of a protocol or a service, with the keys of a node file's `routes`. */
export interface OwnedRoute {
  /** A prefix, an address, or `default`: for the family of `via`, and without it for both. */
  readonly to: string
  /** The next hop. That of an IPv4 route may be an IPv6 address. Without it, the destination is on the link. */
  readonly via?: string | undefined
  /** By default the link that has the subnet of `via`, or that its zone names. */
  readonly link?: string | null | undefined
  /** From 0, the default, to 1,000,000. The lowest wins, and at a tie a route that has no owner. */
  readonly metric?: number | undefined
  /** `blackhole` drops packets without an ICMP error. Such a route has no `via` or `link`. */
  readonly type?: 'blackhole' | undefined
}

export interface RouteOwner {
  /** Number of its routes. */
  readonly size: number
  add(route: OwnedRoute): boolean
  remove(to: string): void
  removeAll(): void
  /** Removes all routes, and refuses new ones. */
  close(): void
}
