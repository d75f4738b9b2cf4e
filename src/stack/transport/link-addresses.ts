/** A link of a node with its addresses, as protocols and programs see it. @sealed */
export interface LinkAddresses {
  readonly name: string
  readonly index: number
  readonly isLoopback: boolean
  /** MAC address such as `02:00:5e:10:00:01`; null if the link has none. */
  readonly mac: string | null
  /** Addresses with their prefix lengths, such as `10.77.1.2/24`. */
  readonly addresses: readonly string[]
}
