/** One UDP port or IP protocol that tunnels share. A packet's source address and key choose its tunnel. */
import { formatAddress, fromWords, type IpAddress } from '../../base/address/address.ts'
import { StackError } from '../../base/errors.ts'
import { freeb, freemsg } from '../../streams/mblk/alloc.ts'
import type { BorrowedMblk, Mblk } from '../../streams/mblk/mblk.ts'
import { dropEmptyHead } from '../../streams/mblk/message.ts'
import { getq } from '../../streams/queue.ts'
import { Stream } from '../../streams/stream.ts'
import type { OuterSettings, OuterUser } from '../../transport/tunnels.ts'
import * as unit from '../../transport/unitdata.ts'
import type { Ip } from '../ip/ip.ts'

/** Bytes of input that may wait for the tunnels. */
const INPUT_BYTES = 1024 * 1024
const ECN_MASK = 3

/** A tunnel, as its claim sees it. */
interface Claimant {
  readonly user: OuterUser
  arrived(local: number): void
}

/** The tunnels to one remote address. Their keys have one place and size. */
interface Peer {
  readonly address: IpAddress
  readonly key: OuterSettings['key']
  /** By key, as an int32. */
  readonly users: Map<number, Claimant>
}

export const claimText = ({ port, protocol }: OuterSettings): string =>
  port === 0 ? `IP protocol ${protocol}` : `UDP port ${port}`

/** @returns the key as an int32; null if the message is too short */
function readKey(mp: BorrowedMblk, { at, bytes }: OuterSettings['key']): number | null {
  let key = 0
  let bp: BorrowedMblk | null = mp
  let offset = at
  for (let i = 0; i < bytes; i++, offset++) {
    for (; bp !== null && offset >= bp.wptr - bp.rptr; bp = bp.cont) offset -= bp.wptr - bp.rptr
    if (bp === null) return null
    key = (key << 8) | bp.bytes[bp.rptr + offset]!
  }
  return key
}

export class SharedClaim {
  private readonly ip: Ip
  private readonly text: string
  private readonly stream: Stream
  /** By the last word of their address. */
  private readonly peers = new Map<number, Peer[]>()
  private hasWarned = false

  /** @throws StackError `ERR_ADDR_IN_USE` */
  constructor(ip: Ip, settings: OuterSettings) {
    const { port, protocol } = settings
    this.ip = ip
    this.text = claimText(settings)
    const name = port === 0 ? `tunnels-ip-${protocol}` : `tunnels-udp-${port}`
    const options = port === 0 ? { protocols: [protocol] } : { bind: { port } }
    try {
      this.stream = Stream.open(ip.runtime, port === 0 ? 'ip' : 'udp', { name, options })
    } catch (cause) {
      if ((cause as StackError).code !== 'ERR_ADDR_IN_USE') throw cause
      const hint = 'only tunnels can share it: stop the service or protocol that has it, or choose another'
      throw new StackError('ERR_ADDR_IN_USE', `${this.text} is taken`, { cause, hint })
    }
    if (port !== 0)
      Object.assign(this.stream.driverState as object, { isForTunnels: true, holder: () => this.holder() })
    this.stream.setReadLimits(INPUT_BYTES, INPUT_BYTES)
    this.stream.onReadable = () => this.read()
  }

  private holder(): string {
    const [first] = [...this.peers.values()].flat().flatMap(({ users }) => [...users.values()])
    return `the tunnel ${first?.user.stream.name}`
  }

  get isUnused(): boolean {
    return this.peers.size === 0
  }

  /** @throws StackError `ERR_ADDR_IN_USE` if another tunnel takes some of the same packets */
  check({ remote, key }: OuterSettings): void {
    const peer = this.find(...remote.words)
    if (peer === null) return
    const hasSameKeyField = peer.key.at === key.at && peer.key.bytes === key.bytes
    const conflict = hasSameKeyField ? peer.users.get(key.value | 0) : [...peer.users.values()][0]
    if (conflict !== undefined) {
      const which = hasSameKeyField && key.bytes > 0 ? ` with the key ${key.value}` : ''
      const text = `${conflict.user.stream.name} takes the packets from ${formatAddress(remote)} to ${this.text}${which} already`
      const hint = 'tunnels to one address need different keys, of the same place and size'
      throw new StackError('ERR_ADDR_IN_USE', text, { hint })
    }
  }

  /** @param settings - checked */
  add({ remote, key }: OuterSettings, claimant: Claimant): void {
    const known = this.find(...remote.words)
    const peer = known ?? { address: remote, key, users: new Map<number, Claimant>() }
    peer.users.set(key.value | 0, claimant)
    if (known === null) this.peers.set(remote.words[3], [...(this.peers.get(remote.words[3]) ?? []), peer])
  }

  remove({ remote, key }: OuterSettings): void {
    this.find(...remote.words)!.users.delete(key.value | 0)
    const remaining = this.peers.get(remote.words[3])!.filter(({ users }) => users.size > 0)
    if (remaining.length > 0) this.peers.set(remote.words[3], remaining)
    else this.peers.delete(remote.words[3])
  }

  close(): void {
    this.stream.close()
  }

  private find(w0: number, w1: number, w2: number, w3: number): Peer | null {
    const peers = this.peers.get(w3)
    for (let i = 0; peers !== undefined && i < peers.length; i++) {
      const { words } = peers[i]!.address
      if (words[0] === w0 && words[1] === w1 && words[2] === w2) return peers[i]!
    }
    return null
  }

  private read(): void {
    const { stream } = this
    // A driver that fails may close the last tunnel, and so this stream.
    while (!stream.isClosed) {
      const mp = getq(stream.top)
      if (mp === null) return
      // An ICMP error has lowered the path MTU already, and says nothing else that a link could use.
      const isPacket =
        unit.isUnitdata(mp) && this.ip.words[unit.unitdataAt(mp) + unit.KIND] === unit.UNITDATA_IND
      if (isPacket && mp.cont !== null) this.dispatch(mp, mp.cont)
      else freemsg(mp)
    }
  }

  /** @param mp - consumed, with its `data` */
  private dispatch(mp: Mblk, data: Mblk): void {
    const { words } = this.ip
    const at = unit.unitdataAt(mp)
    const from = at + unit.REMOTE
    const peer = this.find(words[from]!, words[from + 1]!, words[from + 2]!, words[from + 3]!)
    const key = peer === null ? null : readKey(data, peer.key)
    const claimant = key === null ? undefined : peer!.users.get(key)
    if (claimant === undefined) return this.dropUnclaimed(mp, key)
    claimant.arrived(at + unit.LOCAL)
    const ecn = words[at + unit.TRAFFIC_CLASS]! & ECN_MASK
    mp.cont = null
    freeb(mp)
    claimant.user.input(dropEmptyHead(data), ecn)
  }

  private dropUnclaimed(mp: Mblk, key: number | null): void {
    this.ip.counters['tunnel-unclaimed']++
    if (!this.hasWarned) this.warn(unit.unitdataAt(mp), key)
    freemsg(mp)
  }

  private warn(at: number, key: number | null): void {
    const { words, runtime } = this.ip
    this.hasWarned = true
    const word = (i: number): number => words[at + unit.REMOTE + i]!
    const source = fromWords(words[at + unit.FAMILY] as 4 | 6, word(0), word(1), word(2), word(3))
    const text =
      `no tunnel on ${this.text} takes a packet from ${formatAddress(source)}` +
      `${key === null ? '' : ` with the key ${key >>> 0}`}; IP counts such packets as tunnel-unclaimed` +
      (key === null ? '. The source address of each end of a tunnel must be the "remote" of the other' : '')
    runtime.event('warn', 'tunnel.unclaimed', text)
  }
}
