/** One virtual address with some ports of one protocol, and the backends that serve them. */
import { type AddressWords, formatAddress, type IpAddress, parseAddress } from '../../base/address/address.ts'
import { StackError } from '../../base/errors.ts'
import { type Backends, REMOVED_BACKEND } from './backends.ts'
import type { Flows } from './flows.ts'
import { MaglevTable, MEMBERS_MAX, slotOf, TABLE_SIZE, type TableMember } from './maglev.ts'

/** Maximum ports per service. */
export const PORTS_MAX = 64

export interface VirtualServiceOptions {
  /** The virtual address. */
  readonly address: string
  readonly ports: readonly number[]
  readonly protocol: 'tcp' | 'udp'
  /** Whether addresses are translated; otherwise packets go on unchanged, to the backend's hardware address. */
  readonly translates: boolean
  /** Minimum idle timeout in ms for connections that are not closed. */
  readonly idleMs?: number
}

/** A backend, as the data path sees it. */
export interface ServiceBackend {
  readonly address: string
  /** Backend port. 0 keeps the port that the client connected to. */
  readonly port: number
  /** Relative weight. Greater than 0. */
  readonly weight: number
  /** Fraction of its weighted share of new connections, from 0 (none) to 1. */
  readonly share: number
  /** Whether the backend's existing connections are lost. */
  readonly isDead: boolean
  /** Whether the backend's unanswered connections may be moved to another backend. */
  readonly isDoubted: boolean
}

export interface MemberView {
  readonly address: string
  readonly port: number
  /** Its fraction of all new connections. */
  readonly share: number
  readonly connections: number
  /** Number of connections that the backend did not answer. */
  readonly unanswered: number
  /** Whether the backend has answered no connection at all. */
  readonly isMute: boolean
}

/** A name that is the same on every balancer. */
const backendKey = ({ address, port }: Pick<ServiceBackend, 'address' | 'port'>): string =>
  `${address} ${port}`

export class VirtualService {
  readonly address: IpAddress
  readonly words: AddressWords
  readonly ports: readonly number[]
  /** IP protocol number: 6 (TCP) or 17 (UDP). */
  readonly protocol: number
  readonly translates: boolean
  private readonly idleMs: number
  private readonly table = new MaglevTable()
  private readonly backends: Backends
  private readonly flows: Flows
  private readonly numbers = new Map<string, number>()
  /** Backend names by number. */
  private readonly names: string[] = []
  private members: readonly ServiceBackend[] = []
  private readonly onChange: (isLoss: boolean) => void
  /** Called when a backend does not answer new connections. */
  onSilent: (address: string, port: number) => void = () => {}

  /**
   * @param onChange - called on changes; its argument says whether connections may have lost their backend
   * @throws StackError `ERR_BAD_ADDRESS`, `ERR_BAD_ARGUMENT`
   */
  constructor(
    options: VirtualServiceOptions,
    protocol: number,
    backends: Backends,
    flows: Flows,
    onChange: (isLoss: boolean) => void,
  ) {
    this.onChange = onChange
    const { address, ports, translates, idleMs = 0 } = options
    this.idleMs = idleMs
    this.address = readServiceAddress(address)
    this.words = this.address.words
    if (ports.length === 0 || ports.length > PORTS_MAX)
      throw new StackError('ERR_BAD_ARGUMENT', `a balanced service has 1 to ${PORTS_MAX} ports`)
    this.ports = ports
    this.protocol = protocol
    this.translates = translates
    this.backends = backends
    this.flows = flows
  }

  has(w0: number, w1: number, w2: number, w3: number, port: number, protocol: number): boolean {
    const { words } = this
    if (words[3] !== w3 || words[2] !== w2 || words[1] !== w1 || words[0] !== w0) return false
    return this.protocol === protocol && this.ports.includes(port)
  }

  /**
   * Sets the backends. Connections stay where they are, except those of backends that are gone.
   * @throws StackError `ERR_BAD_ADDRESS`, `ERR_NO_BUFFERS`; nothing has changed then
   */
  set(members: readonly ServiceBackend[]): void {
    if (members.length > MEMBERS_MAX)
      throw new StackError('ERR_NO_BUFFERS', `a balanced service has at most ${MEMBERS_MAX} backends`)
    const { backends, numbers } = this
    const addresses = members.map(({ address }) => this.readMember(address))
    const wanted = new Set(members.map(backendKey))
    let isLoss = false
    for (const [name, number] of numbers) {
      if (wanted.has(name)) continue
      this.flows.move(number, REMOVED_BACKEND)
      isLoss = true
      backends.remove(number)
      numbers.delete(name)
      delete this.names[number]
    }
    const tableMembers = members.map((member, index): TableMember => {
      const name = backendKey(member)
      let number = numbers.get(name)
      if (number === undefined) {
        number = backends.add(addresses[index]!, member.port)
        numbers.set(name, number)
        this.flows.openedAt[number] = 0
        this.flows.idleMs[number] = this.idleMs
      }
      this.names[number] = name
      if (member.isDead && backends.dead[number] === 0) isLoss = true
      backends.dead[number] = member.isDead ? 1 : 0
      backends.suspect[number] = member.isDoubted ? 1 : 0
      return { name, number, weight: member.weight, share: member.share }
    })
    this.members = members
    this.table.set(tableMembers)
    this.flows.changedPages.fill(1)
    this.onChange(isLoss)
  }

  /** Calls `onSilent` if the unresponsive backend belongs to this service. */
  reportUnresponsive(backend: number): void {
    const member = this.members.find(each => this.numbers.get(backendKey(each)) === backend)
    if (member !== undefined) this.onSilent(member.address, member.port)
  }

  private readMember(text: string): IpAddress {
    const address = readServiceAddress(text)
    if (address.family === this.address.family) return address
    const own = formatAddress(this.address)
    throw new StackError('ERR_BAD_ADDRESS', `${text} cannot serve ${own}: one is IPv4, the other IPv6`)
  }

  /** The backend for a new connection, or `NOBODY`. */
  choose(r0: number, r1: number, r2: number, r3: number, ports: number): number {
    return this.table.slots[slotOf(r0, r1, r2, r3, ports)]!
  }

  /** Picks a backend other than `failed`, if there is one. */
  chooseOther(r0: number, r1: number, r2: number, r3: number, ports: number, failed: number): number {
    const { slots } = this.table
    const first = slotOf(r0, r1, r2, r3, ports)
    for (let i = 1; i < TABLE_SIZE; i++) {
      const backend = slots[(first + i) % TABLE_SIZE]!
      if (backend !== failed) return backend
    }
    return failed
  }

  /** @returns -1 if there is no such backend any more */
  numberOf(name: string): number {
    return this.numbers.get(name) ?? -1
  }

  /** The name that {@link numberOf} accepts; '' if there is no such backend any more. */
  nameOf(backend: number): string {
    return this.names[backend] ?? ''
  }

  describe(): MemberView[] {
    const counts = new Int32Array(this.backends.ports.length)
    for (const backend of this.table.slots) if (backend < counts.length) counts[backend]!++
    return this.members.map(member => {
      const number = this.numbers.get(backendKey(member))!
      return {
        address: member.address,
        port: member.port,
        share: counts[number]! / TABLE_SIZE,
        connections: this.flows.perBackend[number]!,
        unanswered: this.backends.unanswered[number]!,
        isMute: this.backends.unanswered[number]! > 0 && this.flows.openedAt[number] === 0,
      }
    })
  }

  /** Ends all connections of the service. */
  close(): void {
    this.set([])
  }
}

/** @throws StackError `ERR_BAD_ADDRESS` */
export function readServiceAddress(text: string): IpAddress {
  const address = parseAddress(text)
  if (address !== null) return address
  throw new StackError('ERR_BAD_ADDRESS', `${JSON.stringify(text)} is not an address`)
}
