/** The addresses that one service or protocol has taken over. They go when it stops or fails. */
import { formatAddress, parsePrefix } from '../base/address/address.ts'
import { StackError } from '../base/errors.ts'

/** Most addresses of one owner. */
const HELD_MAX = 256

export interface AddressHolder {
  holdAddress(address: string, link?: string): void
  releaseAddress(address: string): void
  holds(address: string): boolean
}

/** The owner of each address, for each network. */
const owners = new WeakMap<object, Map<string, HeldAddresses>>()

function normalizeAddress(text: string): string {
  const prefix = typeof text === 'string' ? parsePrefix(text) : null
  if (prefix === null) throw new StackError('ERR_BAD_ADDRESS', `${JSON.stringify(text)} is not an IP address`)
  return formatAddress(prefix.address)
}

export class HeldAddresses {
  /** The arguments of {@link hold}, by address. */
  private readonly held = new Map<string, string>()
  private readonly network: AddressHolder
  private readonly owners: Map<string, HeldAddresses>
  private readonly name: string
  /** The former version of the owner, which still runs while this one starts. */
  private former: HeldAddresses | undefined
  private readonly inherited: string[] = []
  private isClosed = false

  constructor(network: AddressHolder, name: string) {
    this.network = network
    this.name = name
    this.owners = owners.getOrInsert(network, new Map())
  }

  get all(): string[] {
    return [...this.held.values()]
  }

  /** Lets this owner take addresses from its former version, without a gap. */
  inheritFrom(former: HeldAddresses | undefined): void {
    this.former = former
    if (former !== undefined) former.former = undefined
  }

  /** Undoes that, for a version that does not start. */
  returnInherited(): void {
    for (const address of this.inherited) this.former?.take(address, this)
  }

  private take(address: string, from: HeldAddresses): void {
    if (!from.held.has(address)) return
    this.held.set(address, from.held.get(address)!)
    from.held.delete(address)
    this.owners.set(address, this)
  }

  /** Harmless if the address is held already. @throws StackError */
  hold(text: string, link?: string): void {
    if (this.isClosed) throw new StackError('ERR_STREAM_CLOSED', `holdAddress: ${this.name} has stopped`)
    const address = normalizeAddress(text)
    const owner = this.owners.get(address) ?? this
    if (owner === this.former) {
      this.take(address, owner)
      this.inherited.push(address)
    } else if (owner !== this) throw new StackError('ERR_ADDR_IN_USE', `${address} is held by ${owner.name}`)
    const description = link === undefined ? text : `${text} on ${link}`
    // The address is lost if its link was replaced.
    if (this.held.get(address) === description && this.network.holds(address)) return
    this.release(address)
    if (this.held.size >= HELD_MAX)
      throw new StackError('ERR_NO_BUFFERS', `${this.name} holds ${HELD_MAX} addresses already`)
    this.network.holdAddress(text, link)
    this.held.set(address, description)
    this.owners.set(address, this)
  }

  release(text: string): void {
    const address = normalizeAddress(text)
    if (!this.held.delete(address)) return
    this.owners.delete(address)
    this.network.releaseAddress(address)
  }

  close(): void {
    this.isClosed = true
    this.releaseAll()
  }

  releaseAll(): void {
    for (const address of [...this.held.keys()]) this.release(address)
  }
}
