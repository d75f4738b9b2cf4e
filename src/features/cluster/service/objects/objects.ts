/** Objects that programs pass to each other by reference: this program's own, and the remote ones that it holds. */

import type { SocketHost } from '../../../../distributed/rpc/index.ts'
import { RpcServer } from '../../../../distributed/rpc/server/server.ts'
import type { RpcService } from '../../../../distributed/rpc/stub-types.ts'
import { XdrBytes } from '../../../../distributed/rpc/xdr/bytes.ts'
import { checkOptions, requireArgument } from '../../../../distributed/store/client/arguments.ts'
import { parseAddress } from '../../../../stack/base/address/address.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { after, type Instant, milliseconds } from '../../../../stack/base/time.ts'
import { Timer } from '../../../../stack/base/timers.ts'
import { ExportedObjects } from './exported.ts'
import { invocations } from './invoke.ts'
import {
  type HoldReply,
  type HoldRequest,
  type ObjectAddress,
  objectReferenceXdr,
  objectsV1Service,
} from './objects-types.ts'
import { ObjectPeer } from './peer.ts'
import type { RemoteObject } from './remote-object.ts'

/** Options of {@link Objects.open}. */
export interface ObjectsOptions {
  /** Address at which other nodes reach this one. */
  readonly address: string
  /** Port to listen on. Default: any free port. */
  readonly port?: number
  /** How long an object is kept after its holder has died, in ms. Default: 10 seconds. */
  readonly ttlMs?: number
}

const TTL_MS = 10_000
const TTL_MS_MIN = 100
const TTL_MS_MAX = 3_600_000
/** Number of expiry checks within an object's time to live. */
const CHECKS_PER_TTL = 4

/**
 * Remote objects that programs pass to each other by reference. It serves the objects that this program exports, and
 * creates proxies for the objects of other programs. Create one with {@link Objects.open}.
 * @example
 * ```js
 * import { kernelHost } from 'putnext/kernel'
 * import { Objects } from 'putnext/objects'
 * import { rpcHandler } from 'putnext/rpc'
 * import { xdrInt } from 'putnext/xdr'
 *
 * const place = { program: 0x20000301, version: 1 }
 * const deposit = { ...place, name: 'DEPOSIT', procedure: 1, isIdempotent: false, argument: xdrInt, result: xdrInt }
 * let balance = 0
 * const account = { ...place, name: 'ACCOUNT', handlers: [rpcHandler(deposit, amount => (balance += amount))] }
 *
 * const objects = await Objects.open(kernelHost(), { address: '127.0.0.1' })
 * const reference = objects.export(account)
 * const object = await objects.get(reference) // on any node
 * console.log(await object.call(deposit, 5))
 * await object.release()
 * await objects.close()
 * await kernelHost().close()
 * ```
 * Output:
 * ```text
 * 5
 * ```
 */
export class Objects {
  private readonly host: SocketHost
  private readonly server: RpcServer
  private readonly ttlMs: number
  private readonly address: string
  private port = 0
  private readonly exported: ExportedObjects
  private readonly holder: Uint8Array
  private readonly peers = new Map<string, ObjectPeer>()
  private readonly xdr = new XdrBytes()
  private readonly expiryTimer = new Timer(now => this.expire(now))
  private checkedAt = 0 as Instant
  private isClosed = false

  private constructor(host: SocketHost, { address, ttlMs = TTL_MS }: ObjectsOptions) {
    const { identity } = host.runtime
    const word = (): number => identity.int32()
    this.host = host
    this.address = address
    this.ttlMs = ttlMs
    this.exported = new ExportedObjects(word)
    this.holder = new Uint8Array(Int32Array.of(word(), word(), word(), word()).buffer)
    this.server = new RpcServer(host)
    const service = objectsV1Service({
      hold: holding => this.hold(holding),
      release: ({ holder, keys }) => {
        for (const key of keys) this.exported.release(key, nameOf(holder), this.now)
      },
    })
    const handlers = invocations((...which) => this.exported.find(...which))
    this.server.add({ ...service, handlers: [...service.handlers, ...handlers] })
  }

  /**
   * Starts serving remote objects on a stack.
   * @throws StackError `ERR_BAD_ARGUMENT`, or any error from the stack
   */
  static async open(host: SocketHost, options: ObjectsOptions): Promise<Objects> {
    requireArgument(
      host?.runtime !== undefined,
      'objects need a node, or kernelHost()',
      'Objects.open(node, { address })',
    )
    checkOptions('Objects.open()', options, ['address', 'port', 'ttlMs'])
    const { address, port = 0, ttlMs = TTL_MS } = options
    requireArgument(
      typeof address === 'string' && parseAddress(address) !== null,
      'objects need the address by which other nodes reach this one',
      'Objects.open(node, { address: "10.77.1.2" })',
    )
    requireArgument(
      Number.isInteger(ttlMs) && ttlMs >= TTL_MS_MIN && ttlMs <= TTL_MS_MAX,
      `ttlMs is a whole number from ${TTL_MS_MIN} to ${TTL_MS_MAX}`,
      `leave it out for ${TTL_MS}`,
    )
    const objects = new Objects(host, options)
    const [at] = await objects.server.listen({ port, transports: ['tcp'] })
    objects.port = at!.port
    return objects
  }

  private get now(): Instant {
    return this.host.runtime.clock.now()
  }

  /**
   * Hands out an object. It stays as long as it has a holder, and at first for `ttlMs`, while its reference is in
   * transit.
   * @param object - the result of the ...Service() function of a generated file, or several of them
   * @param onGone - called when it has no holder any more, and at the earliest after those `ttlMs`
   * @returns its reference: at most 128 bytes, for an `opaque` in arguments and results of other calls
   * @throws StackError `ERR_BUSY` 65,536 objects are held
   */
  export(object: RpcService | readonly RpcService[], onGone: () => void = () => {}): Uint8Array {
    this.checkOpen()
    const services = Array.isArray(object) ? (object as readonly RpcService[]) : [object as RpcService]
    requireArgument(
      services.every(one => Array.isArray(one?.handlers)),
      'an object implements an interface',
      'export(calculatorV1Service({ ... }))',
    )
    const key = this.exported.add(services, after(this.now, milliseconds(this.ttlMs)), onGone)
    if (!this.expiryTimer.armed) this.scheduleExpiry()
    const { address, port } = this
    return this.xdr.encode(objectReferenceXdr, { format: 1, location: { address, port, key } })
  }

  /**
   * Holds an object until it is released. Call it through a generated client, as in `new CalculatorV1Client(object)`.
   * @throws StackError `ERR_BAD_ARGUMENT` if the reference is invalid, `ERR_NOT_FOUND` if the object is gone; RpcError
   * if its node does not answer
   */
  async get(reference: Uint8Array): Promise<RemoteObject> {
    this.checkOpen()
    const { address, port, key } = this.read(reference)
    const at = `${address} ${port}`
    let peer = this.peers.get(at)
    if (peer === undefined) {
      peer = new ObjectPeer(this.host, { address, port }, this.holder, () => this.peers.delete(at))
      this.peers.set(at, peer)
    }
    return peer.get(reference.slice(), key)
  }

  private checkOpen(): void {
    if (this.isClosed) throw new StackError('ERR_STREAM_CLOSED', 'these objects were closed')
  }

  private read(reference: Uint8Array): ObjectAddress {
    try {
      return this.xdr.decode(objectReferenceXdr, reference).location
    } catch (cause) {
      throw new StackError('ERR_BAD_ARGUMENT', 'these bytes are not a reference to an object', { cause })
    }
  }

  private hold({ holder, keys }: HoldRequest): HoldReply {
    const until = after(this.now, milliseconds(this.ttlMs))
    const name = nameOf(holder)
    return { ttlMs: this.ttlMs, exists: keys.map(key => this.exported.hold(key, name, until)) }
  }

  private scheduleExpiry(): void {
    this.checkedAt = this.now
    this.host.runtime.timers.arm(
      this.expiryTimer,
      after(this.checkedAt, milliseconds(this.ttlMs / CHECKS_PER_TTL)),
    )
  }

  private expire(now: Instant): void {
    const isLate = now > after(this.expiryTimer.at, milliseconds(this.ttlMs / CHECKS_PER_TTL))
    if (isLate) this.exported.extendAfterStall(this.checkedAt, after(now, milliseconds(this.ttlMs)))
    this.exported.expire(now)
    if (this.exported.size > 0) this.scheduleExpiry()
  }

  /** Removes this program's objects, and releases all that it holds. */
  async close(): Promise<void> {
    if (this.isClosed) return
    this.isClosed = true
    this.host.runtime.timers.cancel(this.expiryTimer)
    this.exported.close()
    // Let releases made just before this call go out.
    await Promise.resolve()
    for (const peer of this.peers.values()) peer.close()
    await this.server.close()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }
}

const nameOf = (holder: Uint8Array): string => Buffer.from(holder).toString('hex')
