/** The lower link of a tunnel, which is a path through the node's own IP. It carries ECN across (RFC 6040). */
import { formatAddress } from '../../base/address/address.ts'
import { StackError } from '../../base/errors.ts'
import { ECN_CE, ETHERNET_HEADER_SIZE, IPV6_MTU_MIN, MTU_DEFAULT } from '../../base/wire.ts'
import { acquire } from '../../checks/calls/ownership.ts'
import { suspend } from '../../checks/calls/queues.ts'
import { type BorrowedMblk, type Mblk, OFFLOAD_CSUM_VALID } from '../../streams/mblk/mblk.ts'
import { messageBytes } from '../../streams/mblk/message.ts'
import type { AnyQueue } from '../../streams/module.ts'
import { fault } from '../../streams/putnext.ts'
import type { Stream } from '../../streams/stream.ts'
import { type OuterPath, type OuterSettings, type OuterUser, tunnelPaths } from '../../transport/tunnels.ts'
import { flowHash, setEcn, trafficClassOf } from '../impair/flow-fields.ts'
import { type DriverInstance, LowerEnd } from './instance.ts'

const NOT_ECT = 0
const ECT_1 = 1
const ECT_0 = 2

/** The calls into the driver, which are those for any lower link. */
export interface LowerCalls {
  receive(lower: LowerEnd, mp: Mblk): void
  set(lower: LowerEnd, up: boolean, mtu: number): void
}

export class TunnelEnd extends LowerEnd implements OuterUser {
  readonly stream: Stream
  private readonly read: AnyQueue
  private readonly path: OuterPath
  private readonly calls: LowerCalls
  private readonly salt: number
  /** Bytes of a payload that the MTU does not count. */
  private readonly framing: number
  /** The MTU in the link's entry, if it has one. */
  private readonly configuredMtu: number | undefined
  /** Of the packet that the driver is sending. */
  private flow = 0
  private innerEcn = NOT_ECT
  /** Of the packet that the driver is receiving. */
  private outerEcn = NOT_ECT

  /** @throws StackError if the port or the packets are taken */
  constructor(
    owner: DriverInstance,
    read: AnyQueue,
    settings: OuterSettings,
    calls: LowerCalls,
    mtu?: number,
  ) {
    super(owner, { name: formatAddress(settings.remote), hasFrames: owner.hasFrames }, 0)
    const paths = tunnelPaths.get(owner.runtime)
    if (paths === undefined)
      throw new StackError('ERR_NOT_SUPPORTED', 'a tunnel needs the IP of a node: make it a link of a host')
    this.read = read
    this.stream = read.stream
    this.calls = calls
    this.configuredMtu = mtu
    this.salt = owner.runtime.identity.int32()
    this.framing = owner.hasFrames ? ETHERNET_HEADER_SIZE : 0
    this.mtu = mtu === undefined ? MTU_DEFAULT : this.mtu
    this.path = paths.open(settings, this)
  }

  /** Notes the packet that the driver is about to wrap. @param mp - null when it has done so */
  noteInner(mp: BorrowedMblk | null): void {
    this.flow = mp === null ? 0 : flowHash(mp, this.salt)
    this.innerEcn = mp === null ? NOT_ECT : Math.max(0, trafficClassOf(mp)) & ECN_CE
  }

  override send(packet: Mblk | Uint8Array): void {
    const { owner, path } = this
    const mp = owner.messageOf(this.send, packet)
    if (mp === null) return
    if (!this.up || owner.isClosed) return owner.discard(mp, 'dropped-lower-down')
    const excess = messageBytes(mp) - this.mtu - this.framing
    if (excess > 0) return owner.discardOversized(mp, this, excess)
    if (path.room === 'overrun') return owner.discardFull(mp)
    const { arena } = mp.dblk
    const caller = suspend(this.send, this.read.other, mp)
    const dropped = path.send(mp, this.flow, this.innerEcn)
    arena.running = caller
    if (dropped !== null) owner.count(dropped)
    else if (!owner.isClosed && path.room !== 'free') owner.waitsFor = this
  }

  /** Applies the outer ECN field to an unwrapped packet (RFC 6040 §4.2). @param mp - consumed @returns null if it was dropped */
  withOuterEcn(mp: Mblk): Mblk | null {
    const outer = this.outerEcn
    if (outer === NOT_ECT || outer === ECT_0) return mp
    const trafficClass = trafficClassOf(mp)
    const inner = trafficClass & ECN_CE
    if (trafficClass < 0 || inner === outer || inner === ECN_CE) return mp
    if (inner === NOT_ECT && outer === ECT_1) return mp
    if (inner === NOT_ECT) {
      this.owner.discard(mp, 'dropped-congestion')
      return null
    }
    const marked = acquire(setEcn(mp, outer))
    if (marked === null) this.owner.countNoBuffers()
    return marked
  }

  input(mp: Mblk, ecn: number): void {
    const { read } = this
    const supervisor = read.keeper!
    // The device has vouched for the outer packet only.
    mp.offload &= ~OFFLOAD_CSUM_VALID
    this.outerEcn = ecn
    mp.at = read
    supervisor.receive(read, mp)
    try {
      supervisor.run('put', this.receive, this, mp)
    } catch (error) {
      fault(read, mp, error)
    }
    this.outerEcn = NOT_ECT
    if (mp.live && mp.keeper === supervisor) this.owner.runtime.leaks.isNeeded = true
  }

  private receive(mp: Mblk): void {
    this.calls.receive(this, mp)
  }

  changed(up: boolean, payloadMax: number): void {
    const { owner, read } = this
    const before = owner.up ? owner.mtu : null
    const mtu = payloadMax === 0 ? this.mtu : Math.max(0, payloadMax - this.framing)
    try {
      read.keeper!.run('callback', () => this.calls.set(this, up, mtu), undefined, undefined)
    } catch (error) {
      return fault(read, null, error)
    }
    if (owner.up && owner.mtu !== before && owner.mtu < (this.configuredMtu ?? IPV6_MTU_MIN)) {
      const wanted = this.configuredMtu === undefined ? 'too small for IPv6' : `not ${this.configuredMtu}`
      const text = `${owner.name}: its MTU is ${owner.mtu}, ${wanted}, because the path to ${this.name} carries no more`
      owner.runtime.event('warn', 'tunnel.mtu', text)
    }
  }

  writable(): void {
    this.owner.retry()
  }

  describe(): object {
    return this.path.describe()
  }

  close(): void {
    this.path.close()
  }
}
