/** The backends of all services, numbered so that the data path can use flat arrays. */
import type { IpAddress } from '../../base/address/address.ts'
import { StackError } from '../../base/errors.ts'
import { HOPS_MAX } from '../../transport/settings.ts'
import type { Gateways } from '../ip/routing/gateways.ts'

/** Maximum backends across all services of a node. */
export const BACKENDS_MAX = HOPS_MAX

/** Placeholder backend, always dead, for the connections of backends that were removed. */
export const REMOVED_BACKEND = BACKENDS_MAX

/** In {@link Backends.links}: the backend is this node. */
export const THIS_NODE = -1

export class Backends {
  /** Each backend's address, as four words. */
  readonly addresses = new Int32Array(4 * BACKENDS_MAX)
  readonly ports = new Int32Array(BACKENDS_MAX)
  /** Each backend's number as a next hop for packets. */
  readonly hops = new Int32Array(BACKENDS_MAX)
  /** The link to each backend: 0 for none, or {@link THIS_NODE}. */
  readonly links = new Int32Array(BACKENDS_MAX)
  /** The gateway to each backend, or 0 if the backend is on the link. */
  readonly routers = new Int32Array(BACKENDS_MAX)
  /** Version of the routes that {@link links} and {@link routers} are from. */
  readonly versions = new Int32Array(BACKENDS_MAX)
  /** 1 if the backend is known to be dead, so its connections are lost. */
  readonly dead = new Uint8Array(BACKENDS_MAX + 1)
  /** 1 if the backend has not answered recently, although other backends have. */
  readonly suspect = new Uint8Array(BACKENDS_MAX)
  /** Per backend, the number of connections that went unanswered and were moved to another. */
  readonly unanswered = new Float64Array(BACKENDS_MAX)
  private readonly inUse = new Uint8Array(BACKENDS_MAX)
  private readonly gateways: Gateways

  constructor(gateways: Gateways) {
    this.gateways = gateways
    this.dead[REMOVED_BACKEND] = 1
  }

  /** @returns the new backend's number @throws StackError `ERR_NO_BUFFERS` */
  add(address: IpAddress, port: number): number {
    const number = this.inUse.indexOf(0)
    if (number < 0) throw new StackError('ERR_NO_BUFFERS', `a balancer has at most ${BACKENDS_MAX} backends`)
    this.inUse[number] = 1
    this.addresses.set(address.words, 4 * number)
    this.ports[number] = port
    this.hops[number] = this.gateways.hold(address)
    this.dead[number] = 0
    this.suspect[number] = 0
    this.versions[number] = 0
    this.unanswered[number] = 0
    return number
  }

  remove(number: number): void {
    this.inUse[number] = 0
    this.gateways.release(this.hops[number]!)
  }
}
