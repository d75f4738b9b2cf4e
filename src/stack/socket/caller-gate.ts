/** Decides by address who may call a server that holds data, changes a node or runs code. */
import {
  formatAddress,
  fromV4Word,
  type IpAddress,
  isLoopback,
  isMapped,
  type Prefix,
  parseAddress,
  parsePrefix,
  prefixContains,
  sameAddress,
  unmapped,
} from '../base/address/address.ts'
import { StackError } from '../base/errors.ts'
import { sharedTable } from '../base/shared-table.ts'
import type { Runtime } from '../streams/runtime.ts'
import type { Stream } from '../streams/stream.ts'
import { trustOf } from '../transport/trust.ts'
import { type ForwardedClient, NO_CLIENTS, SAME_NODE, type SocketEnds } from './forwarded.ts'
import type { SocketHost } from './host.ts'

/** The hosts that may call a server: addresses and prefixes, or `anyone`. */
export type Callers = readonly string[] | 'anyone'

/** In a server's list: the hosts that it would admit without a list. */
export const DEFAULT_CALLERS = 'default'

/** As `place`, for a server that has no list of its own. */
export const NODE_FILE = "the top level of the node's file"

/** The ends of a connection or a datagram that has reached a server. */
export interface CallEnds extends SocketEnds {
  readonly protocol: 'tcp' | 'udp'
  /** The server's stream, whose driver shows whether this is a socket of the kernel. */
  readonly stream: Stream | null
  /** The clients on whose behalf the caller claims to call. */
  readonly clients?: readonly ForwardedClient[] | undefined
}

export interface CallerGateOptions {
  /** The server in messages, as `the store`. */
  readonly noun: string
  /** The place where the user writes `from`, as `services.store`. */
  readonly place: string
  readonly from?: Callers | undefined
  /** Returns the addresses, prefixes or names of the server's members. Called only for a caller that nothing else admits. */
  readonly members?: (() => readonly string[]) | undefined
  /** Called when a caller from another host is refused. */
  readonly onStranger?: (() => void) | undefined
}

/** What a node adds to the gates of its servers. */
export interface NodeCallers {
  /** The node's key `from`, which stands in for that of a server. */
  from(): Callers | undefined
  addresses(): readonly string[]
}

export const nodeCallers = sharedTable<Runtime, NodeCallers>('nodeCallers')

/** Identifies callers on the kernel's sockets. Both methods return null for other sockets. */
interface KernelCallers {
  userOf(ends: CallEnds): 'own' | 'other' | 'remote' | null
  /** Returns the address outside, if the proxy of a lab's Linux host makes this call for an untrusted client. */
  relayedFor(ends: CallEnds): string | null
}

export const kernelUsers = sharedTable<Runtime, KernelCallers>('kernelUsers')

/** The gate of the server that listens on a stream, for reports. */
export const listenerGates = sharedTable<Stream, CallerGate>('listenerGates')

/** Of a node with published ports: returns the address outside, if the node makes this call for an untrusted client. */
export const relayedCallers = sharedTable<Runtime, (ends: Omit<CallEnds, 'stream'>) => string | null>(
  'relayedCallers',
)

/** The client of a connection that a balancer has accepted, as it names it to a server. */
export function clientAt(runtime: Runtime, { remote, local }: SocketEnds): ForwardedClient {
  const outside = relayedCallers.get(runtime)?.({ protocol: 'tcp', remote, local }) ?? null
  const address = outside ?? (remote.address === local.address ? SAME_NODE : remote.address)
  return { address, port: remote.port, isOutside: outside !== null }
}

/** As `members`, for a server that checks the callers from other hosts itself. */
export const ALL_HOSTS: readonly string[] = ['0.0.0.0/0', '::/0']

/** A refusal that an entry in `from` would end. The gate rejects a whole host, or some of its users. */
export class GateRefusal extends StackError {
  readonly #rejected: 'host' | 'user'

  constructor(rejected: 'host' | 'user', message: string, hint: string) {
    super('ERR_ACCESS', message, { hint })
    this.#rejected = rejected
  }

  get rejected(): 'host' | 'user' {
    return this.#rejected
  }
}

const NO_CALLERS: readonly string[] = []

/** A gate logs this many different callers in a period, each once. */
const LOGGED_MAX = 8
const LOG_PERIOD_US = 60_000_000
/** Least time between two queries for the names of members. */
const LOOKUP_INTERVAL_US = 1_000_000

/**
 * Without `trust`, it admits the server's own node (on the kernel's sockets: its user and root), its members and the hosts of `from`.
 * With `trust`, the rules decide, and the gate only applies a `from` that the server itself was given.
 */
export class CallerGate {
  private readonly host: SocketHost
  private readonly options: CallerGateOptions
  private readonly logged = new Set<string>()
  private loggedSince = 0
  /** The addresses of the members that only a name server knows. */
  private readonly resolved = new Map<string, readonly string[]>()
  /** The server's list together with the node's. */
  private mergedList: { readonly defaults: readonly string[]; readonly all: readonly string[] } | null = null
  private lookedUpAt = Number.NEGATIVE_INFINITY

  constructor(host: SocketHost, options: CallerGateOptions) {
    this.host = host
    this.options = options
  }

  /**
   * Logs a refusal. Ask once for a connection that is admitted, and for each datagram.
   * @returns null if the caller is admitted
   */
  check(ends: CallEnds): StackError | null {
    return this.checkCaller(ends) ?? this.refusalOfClients(ends.clients ?? NO_CLIENTS)
  }

  /** {@link check} for the clients of a balancer that is admitted. */
  refusalOfClients(clients: readonly ForwardedClient[]): StackError | null {
    const { from } = this
    if (from === 'anyone') return null
    for (const { address, isOutside } of clients) {
      const client = parseHost(address)
      if (client === null) return this.refuseAnonymous()
      if (isOutside) {
        const refusal = this.checkRelayed(formatAddress(client))
        if (refusal !== null) return refusal
      } else if (!this.admitsWithoutMembers(client) && !this.isMember(client))
        return this.refuse(formatAddress(client), from)
    }
    return null
  }

  private checkCaller(ends: CallEnds): StackError | null {
    const { from } = this
    if (from === 'anyone') return null
    const caller = parseHost(ends.remote.address)
    if (caller === null) return this.refuse(ends.remote.address, from)
    const kernel = kernelUsers.get(this.host.runtime)
    const relayed = relayedCallers.get(this.host.runtime)?.(ends) ?? kernel?.relayedFor(ends) ?? null
    if (relayed !== null) return this.checkRelayed(relayed)
    if (isAmong(from, caller)) return null
    const user = kernel?.userOf(ends) ?? null
    if (user === 'own') return null
    if (user === 'other') return this.refuseUser(formatAddress(caller), ends.protocol)
    // IP drops a packet from a link that has one of these sources.
    const local = parseHost(ends.local.address)
    if (isLoopback(caller) || (local !== null && sameAddress(caller, local))) return null
    if (this.isMember(caller) || this.isNodeAddress(caller)) return null
    this.options.onStranger?.()
    return this.refuse(formatAddress(caller), from)
  }

  /** Whether the node itself or `from` admits a host, for a part of a server that is not for all its members. */
  admitsWithoutMembers(address: IpAddress): boolean {
    const { from } = this
    const caller = unmapped(address)
    return from === 'anyone' || isAmong(from, caller) || isLoopback(caller) || this.isNodeAddress(caller)
  }

  /** Whether an address is one of this node's. @internal */
  isOwnAddress(text: string): boolean {
    const address = parseHost(text)
    return address !== null && (isLoopback(address) || this.isNodeAddress(address))
  }

  /** Whether an address is known as a member's. @internal */
  isMemberAddress(text: string): boolean {
    const address = parseHost(text)
    return address !== null && this.isMember(address)
  }

  /** The list that applies, with the node's in place of a missing one. */
  get from(): Callers {
    const { runtime } = this.host
    const own = this.options.from
    if (own === 'anyone' || own?.includes(DEFAULT_CALLERS) === false) return own
    const defaults = trustOf(runtime) === null ? (nodeCallers.get(runtime)?.from() ?? NO_CALLERS) : 'anyone'
    if (own === undefined || defaults === 'anyone') return defaults
    if (this.mergedList?.defaults !== defaults)
      this.mergedList = { defaults, all: [...own.filter(one => one !== DEFAULT_CALLERS), ...defaults] }
    return this.mergedList.all
  }

  get hasMembers(): boolean {
    return this.options.members !== undefined
  }

  /** The edit that admits a host and shuts out none. */
  private suggestEdit(address: string): string {
    const { place } = this.options
    const own = place === NODE_FILE ? this.from : this.options.from
    // The list itself is not for untrusted clients to see.
    if (own !== undefined && own.length > 0)
      return `add ${address} to "from" of ${place}, and restart the node`
    const defaultEntry = this.from.length > 0 ? `${DEFAULT_CALLERS}, ` : ''
    return `add "from: [${defaultEntry}${address}]" to ${place}, and restart the node`
  }

  private isNodeAddress(caller: IpAddress): boolean {
    return isAmong(nodeCallers.get(this.host.runtime)?.addresses() ?? NO_CALLERS, caller)
  }

  /** The node's `from` does not count: it holds the lab's subnets, whose numbers mean other hosts outside. */
  private checkRelayed(address: string): StackError | null {
    const { noun, from = NO_CALLERS } = this.options
    if (from === 'anyone' || isListed(from, address)) return null
    return this.refusal(
      `${address} outside`,
      new GateRefusal(
        'user',
        `through a published port, ${noun} admits only the lab's user and root`,
        `to admit every user of ${address}, ${this.suggestEdit(address)}`,
      ),
    )
  }

  private refuseUser(address: string, protocol: CallEnds['protocol']): StackError {
    const { noun } = this.options
    const advice =
      protocol === 'udp' ? 'call over TCP, since UDP does not show the user' : 'call as that user'
    return this.refusal(
      address,
      new GateRefusal(
        'user',
        `on its own machine, ${noun} admits only its user and root`,
        `${advice}; or, to admit every user, ${this.suggestEdit(address)}`,
      ),
    )
  }

  private refuseAnonymous(): StackError {
    const message = `${this.options.noun} does not admit a proxy's client that has no address`
    const hint = 'let the proxy put only addresses into X-Forwarded-For'
    return this.refusal('', new StackError('ERR_ACCESS', message, { hint }))
  }

  private refusal(caller: string, error: StackError): StackError {
    this.log(caller, `${error.message}; ${error.hint}`)
    return error
  }

  private isMember(caller: IpAddress): boolean {
    const members = this.options.members?.() ?? []
    if (isAmong(members, caller)) return true
    const names = members.filter(member => parseCallerPrefix(member) === null)
    const { hosts = {} } = this.host
    const addressesOf = (name: string) => (Object.hasOwn(hosts, name) ? hosts[name] : this.resolved.get(name))
    if (names.some(name => isAmong(addressesOf(name) ?? [], caller))) return true
    this.lookUp(names.filter(name => !Object.hasOwn(hosts, name)))
    return false
  }

  /** The answers come too late for this call, but members call again. */
  private lookUp(names: readonly string[]): void {
    const now = this.host.runtime.clock.now()
    if (names.length === 0 || now < this.lookedUpAt + LOOKUP_INTERVAL_US) return
    this.lookedUpAt = now
    for (const name of this.resolved.keys()) if (!names.includes(name)) this.resolved.delete(name)
    for (const name of names)
      this.host.findName?.(name, 0).then(
        addresses => addresses !== null && this.resolved.set(name, addresses),
        () => {},
      )
  }

  private refuse(address: string, from: readonly string[]): StackError {
    const hint = `on the server, ${this.suggestEdit(address)}${from.length === 0 ? '; or set up "trust"' : ''}`
    const message = `${this.options.noun} does not admit the host ${address}`
    return this.refusal(address, new GateRefusal('host', message, hint))
  }

  private log(caller: string, text: string): void {
    const { runtime } = this.host
    const now = runtime.clock.now()
    if (now >= this.loggedSince + LOG_PERIOD_US) this.logged.clear()
    if (this.logged.size >= LOGGED_MAX || this.logged.has(caller)) return
    if (this.logged.size === 0) this.loggedSince = now
    this.logged.add(caller)
    runtime.event('warn', 'caller.refused', text)
  }
}

/** Parses an address, and takes a mapped one for the IPv4 address that it holds. */
function parseHost(text: string): IpAddress | null {
  const address = parseAddress(text.split('%')[0]!)
  return address === null ? null : unmapped(address)
}

function parseCallerPrefix(text: string): Prefix | null {
  const prefix = parsePrefix(text.split('%')[0]!)
  if (prefix === null || prefix.address.family === 4 || prefix.length < 96) return prefix
  const [w0, w1, w2, w3] = prefix.address.words
  return isMapped(w0, w1, w2) ? { address: fromV4Word(w3), length: prefix.length - 96 } : prefix
}

/** Parsed lists, since each datagram is checked. */
const parsed = new WeakMap<readonly string[], readonly Prefix[]>()

function isAmong(list: readonly string[], address: IpAddress): boolean {
  let prefixes = parsed.get(list)
  if (prefixes === undefined)
    parsed.set(list, (prefixes = list.flatMap(text => parseCallerPrefix(text) ?? [])))
  return prefixes.some(prefix => prefixContains(prefix, address))
}

/** @param list - addresses and prefixes */
export function isListed(list: readonly string[], text: string): boolean {
  const address = parseHost(text)
  return address !== null && isAmong(list, address)
}

export const isAddressOrPrefix = (text: unknown): boolean =>
  typeof text === 'string' && parseCallerPrefix(text) !== null
