/** The backends of all services, numbered, so that the data path finds what it needs of one in flat arrays. */
import type { IpAddress } from '../../base/address.ts'
import { StackError } from '../../base/errors.ts'
import { HOPS_MAX } from '../../transport/next-hops.ts'
import type { Gateways } from '../ip/gateways.ts'

/** Backends of all services of a node together. */
export const BACKENDS_MAX = HOPS_MAX

/** Placeholder backend, always dead, for the connections of backends that were removed. */
export const GONE = BACKENDS_MAX

/** In {@link Backends.links}: the backend is this node. */
export const THIS_NODE = -1

export class Backends {
  /** Four words for each. */
  readonly addresses = new Int32Array(4 * BACKENDS_MAX)
  readonly ports = new Int32Array(BACKENDS_MAX)
  /** As next hops of packets. */
  readonly hops = new Int32Array(BACKENDS_MAX)
  /** The link that leads there; 0 for none, {@link THIS_NODE}. */
  readonly links = new Int32Array(BACKENDS_MAX)
  /** The gateway on the way, 0 if it is on the link. */
  readonly routers = new Int32Array(BACKENDS_MAX)
  /** Version of the routes that {@link links} and {@link routers} are from. */
  readonly versions = new Int32Array(BACKENDS_MAX)
  /** 1 if connections that it has are lost: it is known to be dead. */
  readonly dead = new Uint8Array(BACKENDS_MAX + 1)
  /** 1 if it did not answer lately, and others do. */
  readonly doubted = new Uint8Array(BACKENDS_MAX)
  /** Connections that it did not answer, and that another one got. */
  readonly unanswered = new Int32Array(BACKENDS_MAX)
  private readonly taken = new Uint8Array(BACKENDS_MAX)
  private readonly gateways: Gateways

  constructor(gateways: Gateways) {
    this.gateways = gateways
    this.dead[GONE] = 1
  }

  /** @returns its number @throws StackError `ERR_NO_BUFFERS` */
  add(address: IpAddress, port: number): number {
    const number = this.taken.indexOf(0)
    if (number < 0) throw new StackError('ERR_NO_BUFFERS', `a balancer has at most ${BACKENDS_MAX} backends`)
    this.taken[number] = 1
    this.addresses.set(address.words, 4 * number)
    this.ports[number] = port
    this.hops[number] = this.gateways.hold(address)
    this.dead[number] = 0
    this.doubted[number] = 0
    this.versions[number] = 0
    this.unanswered[number] = 0
    return number
  }

  remove(number: number): void {
    this.taken[number] = 0
    this.gateways.release(this.hops[number]!)
  }
}
