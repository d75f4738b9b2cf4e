/** The address in a CIDR text. It is apart from addressing.ts, since every node's plug-ins load it. */

/** Strips the prefix length: `10.77.1.2/24` gives `10.77.1.2`. */
export function cidrAddress(cidr: string): string {
  const slash = cidr.indexOf('/')
  return slash < 0 ? cidr : cidr.slice(0, slash)
}
