/** Traffic of a link that neither IP nor its packet filter sees, as the module or driver that handles it declares it. */
export type OwnTraffic =
  /** Neighbour and router discovery, the reports of multicast groups, and perhaps DHCP. */
  | { readonly kind: 'ethernet'; readonly hasDhcp: boolean }
  /** A tunnel's datagrams on a socket of the machine, with the UDP ports of the link and of its peers. */
  | { readonly kind: 'tunnel'; readonly own: number; readonly peers: readonly number[] }
