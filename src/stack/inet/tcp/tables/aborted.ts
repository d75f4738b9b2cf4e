/** Remembers the connections that were reset last, by a hash. Only the verdict depends on it. */

/** Most connections. Then all are forgotten. */
const ENTRIES_MAX = 4_096

const hashOf = (remote3: number, ports: number): number => Math.imul(remote3, 0x9e3779b1) ^ ports

export class AbortedConnections {
  private readonly hashes = new Set<number>()

  add(remote3: number, ports: number): void {
    if (this.hashes.size >= ENTRIES_MAX) this.hashes.clear()
    this.hashes.add(hashOf(remote3, ports))
  }

  has(remote3: number, ports: number): boolean {
    return this.hashes.has(hashOf(remote3, ports))
  }
}
