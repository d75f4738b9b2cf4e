/** The UDP ports that a protocol without connections sends from, besides the one that it claims. */
import { StackError } from '../../base/errors.ts'
import { chooseEphemeral, type PortRange } from '../../transport/ephemeral-ports.ts'
import { type CarrierUser, ProtocolCarrier } from './carrier.ts'

/** Most such ports of one protocol. */
const PORTS_MAX = 1_024
/** RFC 6335 §6. BFD must send from one of these (RFC 5881 §4). */
const DYNAMIC: PortRange = { first: 49_152, last: 65_535 }

export class SourcePorts {
  private readonly claimed: ProtocolCarrier
  private readonly user: CarrierUser
  private readonly extraCarriers = new Map<number, ProtocolCarrier>()
  /** The port that was chosen for the number 0; 0 if there is none. */
  private ephemeralPort = 0

  constructor(claimed: ProtocolCarrier, user: CarrierUser) {
    this.claimed = claimed
    this.user = user
  }

  /** @returns undefined for a port that is no longer bound */
  carrierOf(port: number): ProtocolCarrier | undefined {
    return port === this.claimed.port ? this.claimed : this.extraCarriers.get(port)
  }

  /** Binds a port, unless it is bound. @param requested - 0 for a free one @throws StackError `ERR_ADDR_IN_USE` */
  bind(requested: number): number {
    if (this.claimed.port === 0)
      throw new StackError('ERR_BAD_ARGUMENT', 'pathTo: only a protocol over UDP has a sourcePort')
    const port = requested || this.ephemeralPort
    if (this.carrierOf(port) !== undefined) return port
    if (this.extraCarriers.size >= PORTS_MAX)
      throw new StackError(
        'ERR_NO_BUFFERS',
        `pathTo: ${PORTS_MAX} source ports are in use; let paths share one`,
      )
    if (port !== 0 && this.open(port)) return port
    if (port === 0)
      this.ephemeralPort = chooseEphemeral(this.claimed.runtime.identity, DYNAMIC, one => !this.open(one))
    if (port === 0 && this.ephemeralPort !== 0) return this.ephemeralPort
    const problem =
      port === 0 ? 'no source port is free' : `the source port ${port} is in use; 0 takes a free one`
    throw new StackError('ERR_ADDR_IN_USE', `pathTo: ${problem}`)
  }

  /** @returns false if the port is in use */
  private open(port: number): boolean {
    const { runtime, stream, counters } = this.claimed
    try {
      const carrier = new ProtocolCarrier(
        runtime,
        `${stream.name}-${port}`,
        { udp: port },
        this.user,
        counters,
      )
      ;(carrier.stream.driverState as { broadcast: boolean }).broadcast = true
      this.extraCarriers.set(port, carrier)
      return true
    } catch (error) {
      if (error instanceof StackError && error.code === 'ERR_ADDR_IN_USE') return false
      throw error
    }
  }

  closeExcept(retained: ReadonlySet<number> = new Set()): void {
    for (const [port, carrier] of this.extraCarriers) {
      if (retained.has(port)) continue
      carrier.close()
      this.extraCarriers.delete(port)
      if (port === this.ephemeralPort) this.ephemeralPort = 0
    }
  }
}
