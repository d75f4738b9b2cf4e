/** The address in a CIDR text. It is apart from addressing.ts, since every node's plug-ins load it. */

/** Strips the prefix length: `10.77.1.2/24` gives `10.77.1.2`. */
export function cidrAddress(cidr: string): string {
  return cidr.split('/')[0]!
}
