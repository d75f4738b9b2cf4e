/**
 * The data that `rpcinfo -m` prints: requests for each protocol version (RFC 1833 §2.2.2, GETSTAT). The table is
 * bounded: programs beyond the limit get no counts of their own.
 */
import { RPCB_STAT_PROCEDURES, type RpcbStat, type RpcbStatByvers } from './rpcbind-types.ts'

export type ProtocolVersion = 2 | 3 | 4

const FIRST_VERSION = 2
/** Maximum programs with statistics, per protocol version. */
const STATISTICS_MAX = 64

interface Lookups {
  readonly prog: number
  readonly vers: number
  readonly netid: string
  success: number
  failure: number
}

interface VersionStatistics {
  readonly calls: Int32Array
  readonly addresses: Lookups[]
  set: number
  unset: number
}

export class RpcbindStatistics {
  private readonly versions: readonly VersionStatistics[] = [2, 3, 4].map(() => ({
    calls: new Int32Array(RPCB_STAT_PROCEDURES),
    addresses: [],
    set: 0,
    unset: 0,
  }))

  countCall(version: ProtocolVersion, procedure: number): void {
    const { calls } = this.of(version)
    if (procedure < calls.length) calls[procedure]!++
  }

  countChange(version: ProtocolVersion, operation: 'set' | 'unset'): void {
    const counts = this.of(version)
    // The protocol's counts are ints, and a larger number could not be sent.
    counts[operation] = (counts[operation] + 1) | 0
  }

  /** Counts an address lookup. */
  countLookup(version: ProtocolVersion, prog: number, vers: number, netid: string, isFound: boolean): void {
    const { addresses } = this.of(version)
    let lookups = addresses.find(one => one.prog === prog && one.vers === vers && one.netid === netid)
    if (lookups === undefined) {
      if (addresses.length >= STATISTICS_MAX) return
      lookups = { prog, vers, netid, success: 0, failure: 0 }
      addresses.push(lookups)
    }
    const outcome = isFound ? 'success' : 'failure'
    lookups[outcome] = (lookups[outcome] + 1) | 0
  }

  /** Returns the statistics of protocol versions 2, 3 and 4. */
  byVersion(): RpcbStatByvers {
    return this.versions.map(({ calls, set, unset, addresses }): RpcbStat => {
      return { calls: [...calls], set, unset, addresses: [...addresses], remoteCalls: [] }
    })
  }

  private of(version: ProtocolVersion): VersionStatistics {
    return this.versions[version - FIRST_VERSION]!
  }
}
