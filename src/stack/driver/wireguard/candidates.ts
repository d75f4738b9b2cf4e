/** The places to which the initiations for one peer go, in turn. */
import { sameEndpoint } from './endpoint.ts'

/** Most addresses kept of one name. */
const ADDRESSES_MAX = 32

const has = (list: readonly Int32Array[], endpoint: Int32Array): boolean =>
  list.some(each => sameEndpoint(each, 0, endpoint, 0))

export class EndpointCandidates {
  /** The next one first. The order is not that of the latest lookup, since name servers rotate their answers. */
  private queue: Int32Array[] = []
  /** The addresses that the endpoint's name had at the latest lookup. */
  private resolved: readonly Int32Array[] = []

  /** Takes the answer to a lookup. New addresses come first; a place that the name never had stays. */
  update(found: readonly Int32Array[]): void {
    const named = found.slice(0, ADDRESSES_MAX).filter((each, i) => !has(found.slice(0, i), each))
    const retained = this.queue.filter(each => has(named, each) || !has(this.resolved, each))
    this.queue = [...named.filter(each => !has(retained, each)), ...retained]
    this.resolved = named
  }

  /** Makes a place the next one. It replaces any other that the name does not have. @param endpoint - borrowed */
  prefer(endpoint: Int32Array): void {
    const others = this.queue.filter(each => has(this.resolved, each) && !sameEndpoint(each, 0, endpoint, 0))
    this.queue = [endpoint.slice(), ...others]
  }

  /** @returns the next place, which then becomes the last; null if there is none */
  take(): Int32Array | null {
    const next = this.queue.shift() ?? null
    if (next !== null) this.queue.push(next)
    return next
  }
}
