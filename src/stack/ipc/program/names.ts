/**
 * Name resolution for an unmodified program. Node's resolver queries the node's name servers through `name-relay.ts`.
 * Lookups that Node would pass to the C library use the hosts tables of the node and the host, and then the node's
 * resolver.
 *
 * `dns.lookup` sorts addresses according to RFC 6724. `setLocalAddress` expects an address of the node.
 */
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { isIP, Socket } from 'node:net'
import { parseAddress } from '../../base/address/address.ts'
import { addressesOfHost, reverseName } from '../../base/address/hosts.ts'
import { hostProxyPath, queryHostProxy } from '../../host/host-proxy.ts'
import { QUERIES_MAX } from '../name-queries.ts'
import type { RelayLink } from './link.ts'
import { type LookupConfig, type NameServerPath, NO_NAMES } from './messages.ts'
import {
  bindingOf,
  type Cares,
  canonicalAddress,
  type ResolverHandle,
  type ServerTuple,
} from './node-handles.ts'

const DNS_PORT = 53
/** Timeout per server in ms, and number of tries, as in the C library. */
const TIMEOUT_MS = 5_000
const TRIES = 2
/** libuv's error numbers for `getaddrinfo`. */
const EAI_AGAIN = -3_001
const EAI_NONAME = -3_008
const AI_V4MAPPED = 0x08
const AI_ALL = 0x10
const AI_ADDRCONFIG = 0x20
const ORDER_4_FIRST = 1
const ORDER_6_FIRST = 2
const HOSTS_FILE = '/etc/hosts'
/** Errors from a server that does not know the name. */
const NOT_FOUND_CODES = ['ENOTFOUND', 'ENODATA']

type LookupResult = readonly string[] | string

export function interceptDns(link: RelayLink): void {
  const cares = bindingOf('cares_wrap')
  const own = cares.ChannelWrap.prototype
  const names = new NodeNames(link)
  interceptQueries(own, names, interceptServers(own, names, link))
  interceptLookups(cares, names, link)
  interceptReverseLookups(cares, names)
}

/** The node's lookup settings, as last received. */
class NodeNames {
  private readonly link: RelayLink
  private current: LookupConfig | null = null

  constructor(link: RelayLink) {
    this.link = link
    link.onNotice(update => {
      if (update.kind === 'names') this.current = update.names
    })
  }

  config(): LookupConfig {
    return (this.current ??= this.link.requestSync({ kind: 'names' }).value ?? NO_NAMES)
  }

  /** Requests the node's current names, so that the next lookup uses them. */
  refresh(): void {
    this.link.post({ kind: 'renewNames' })
  }

  hostsAddresses(name: string, family: number): readonly string[] {
    const own = addressesOfHost(this.config().hosts, name)
    const found =
      own.length > 0
        ? own
        : hostsFile().flatMap(line =>
            line.names.some(each => each.toLowerCase() === name) ? [line.address] : [],
          )
    return found.filter(address => family === 0 || isIP(address) === family)
  }

  /** The first name of an address in the hosts tables. */
  hostsName(address: string): string | undefined {
    const { hosts } = this.config()
    const isMatch = (each: string): boolean => canonicalAddress(each) === canonicalAddress(address)
    const own = Object.keys(hosts).find(name => hosts[name]!.some(isMatch))
    return own ?? hostsFile().find(line => isMatch(line.address))?.names[0]
  }
}

interface Servers {
  list(resolver: ResolverHandle): readonly ServerTuple[]
  /** Prepares the resolver for a query. @returns 0, or why it must not ask */
  prepare(resolver: ResolverHandle): number
}

/** @returns a function that gives the loopback port at which the relay forwards to a server, or a negative errno */
function relayPorts(link: RelayLink): (server: NameServerPath) => number {
  const ports = new Map<string, number>()
  return server => {
    const key = JSON.stringify(server)
    const known = ports.get(key)
    if (known !== undefined) return known
    const { status, value: port } = link.requestSync({ kind: 'askServer', server })
    if (port !== null) ports.set(key, port)
    return port ?? status
  }
}

function interceptServers(own: ResolverHandle, names: NodeNames, link: RelayLink): Servers {
  const { getServers, setServers, setLocalAddress } = own
  /** Servers that the program chose itself. */
  const customServers = new WeakMap<ResolverHandle, readonly ServerTuple[]>()
  const localAddresses = new WeakMap<ResolverHandle, readonly string[]>()
  const applied = new WeakMap<ResolverHandle, string>()
  const portTo = relayPorts(link)

  const serversOf = (resolver: ResolverHandle): readonly ServerTuple[] =>
    customServers.get(resolver) ??
    names.config().dns.servers.map(server => [isIP(server) as 4 | 6, server, DNS_PORT])
  /** Points the resolver at the current servers. @returns 0, or why it cannot */
  const apply = (resolver: ResolverHandle): number => {
    const servers = serversOf(resolver)
    const key = JSON.stringify(servers)
    if (servers.length === 0 || applied.get(resolver) === key) return 0
    const near = servers.map(([family, address, port]) => {
      const localAddress = localAddresses.get(resolver)?.find(each => isIP(each) === family)
      return portTo({
        address,
        port: port || DNS_PORT,
        ...(localAddress === undefined ? {} : { localAddress }),
      })
    })
    const wrong = near.find(port => port < 0)
    if (wrong !== undefined) return wrong
    // The resolver's own socket only talks to the relay, over the kernel's loopback.
    setLocalAddress.call(resolver, '0.0.0.0', '::')
    const status = setServers.call(
      resolver,
      near.map(port => [4, '127.0.0.1', port]),
    )
    if (status === 0) applied.set(resolver, key)
    return status
  }

  Object.assign(own, {
    setServers(this: ResolverHandle, servers: readonly ServerTuple[]) {
      const before = customServers.get(this)
      customServers.set(this, servers)
      if (servers.length === 0) applied.delete(this)
      const status = servers.length === 0 ? setServers.call(this, servers) : apply(this)
      if (status !== 0 && before === undefined) customServers.delete(this)
      else if (status !== 0) customServers.set(this, before!)
      return status
    },
    setLocalAddress(this: ResolverHandle, first: string, second?: string) {
      // Node checks the arguments, and uses them itself as long as it asks the host's name servers.
      setLocalAddress.call(this, first, second)
      localAddresses.set(this, second === undefined ? [first] : [first, second])
      if (applied.has(this)) applied.set(this, 'outdated')
    },
    getServers(this: ResolverHandle) {
      const servers = serversOf(this)
      if (servers.length === 0 && !customServers.has(this)) return getServers.call(this)
      return servers.map(([, address, port]) => [address, port])
    },
  })
  return {
    list: serversOf,
    prepare(resolver) {
      const wrong = apply(resolver)
      // While queries are pending (a positive status), the resolver keeps its former servers. Otherwise fail, instead
      // of falling back to the host's own name servers or to another local address.
      return applied.has(resolver) && wrong > 0 ? 0 : wrong
    },
  }
}

function interceptQueries(own: ResolverHandle, names: NodeNames, servers: Servers): void {
  for (const method of Object.getOwnPropertyNames(own).filter(each => /^query|^getHost/.test(each))) {
    const query = (own as unknown as Record<string, ResolverHandle['queryA']>)[method]!
    const family = { queryA: 4, queryAaaa: 6 }[method]
    const sendQuery: ResolverHandle['queryA'] = function (this: ResolverHandle, request, name) {
      names.refresh()
      const found =
        family === undefined || servers.list(this).length === 0
          ? []
          : names.hostsAddresses(name.toLowerCase(), family)
      if (found.length === 0) return servers.prepare(this) || query.call(this, request, name)
      const ttls = found.map(() => 0)
      process.nextTick(() => request.oncomplete(null, [...found], ttls))
      return 0
    }
    Object.assign(own, { [method]: sendQuery })
  }
}

const queryPtr = (cares: Cares, name: string): Promise<LookupResult> =>
  new Promise(resolve => {
    const request = new cares.QueryReqWrap()
    request.oncomplete = (error, found) => resolve(error === null || error === 0 ? found! : String(error))
    if (newResolver().queryPtr(request, name) !== 0) resolve('EBADNAME')
  })

function interceptLookups(cares: Cares, names: NodeNames, link: RelayLink): void {
  const { getaddrinfo } = cares

  let pendingLookups = 0
  const waiting: (() => void)[] = []

  /** @returns addresses, or a `getaddrinfo` error code */
  const find = async (name: string, family: number): Promise<readonly string[] | number> => {
    if (names.config().dns.servers.length === 0) return EAI_NONAME
    // Further lookups wait, as they do for the threads of Node.
    if (++pendingLookups > QUERIES_MAX) await new Promise<void>(resolve => waiting.push(resolve))
    const { value } = await link.request({ kind: 'find', name, family: family as 0 | 4 | 6 })
    pendingLookups--
    waiting.shift()?.()
    return value === null ? EAI_AGAIN : value.length === 0 ? EAI_NONAME : value
  }

  cares.getaddrinfo = (request, name, family, hints, order) => {
    if (isIP(name) !== 0) return getaddrinfo.call(cares, request, name, family, hints, order)
    names.refresh()
    const lower = name.toLowerCase()
    const mapsV4 = family === 6 && (hints & AI_V4MAPPED) !== 0
    const wanted = mapsV4 ? 0 : family
    const there = names.hostsAddresses(lower, wanted)
    const isKnown = there.length > 0 || names.config().dns.servers.length > 0
    const isForUs =
      addressesOfHost(names.config().hosts, lower).length > 0 || (isKnown && lower !== 'localhost')
    const proxyPath = hostProxyPath()
    if (!isKnown && proxyPath !== undefined) {
      void lookUpOnHost(proxyPath, name, family, hints).then(found =>
        process.nextTick(() =>
          typeof found === 'number'
            ? request.oncomplete(found)
            : request.oncomplete(null, inOrder(found, order)),
        ),
      )
      return 0
    }
    if (!isForUs) return getaddrinfo.call(cares, request, name, family, hints, order)
    const lookUp = async (): Promise<void> => {
      const found = there.length > 0 ? there : await find(name, wanted)
      if (typeof found === 'number') return process.nextTick(() => request.oncomplete(found))
      const addresses = mapsV4 ? asV6(found, (hints & AI_ALL) !== 0) : found
      const onlyConfigured = (hints & AI_ADDRCONFIG) !== 0
      const sorted =
        addresses.length > 1 ? (await link.request({ kind: 'sort', addresses, onlyConfigured })).value : null
      process.nextTick(() => request.oncomplete(null, inOrder(sorted ?? addresses, order)))
    }
    void lookUp()
    return 0
  }
}

/** Asks the machine's resolver from a closed network. @returns addresses, or a `getaddrinfo` error code */
async function lookUpOnHost(
  proxyPath: string,
  name: string,
  family: number,
  hints: number,
): Promise<readonly string[] | number> {
  const socket = new Socket()
  const reply = await queryHostProxy(socket, proxyPath, { kind: 'lookup', name, family, hints }).catch(
    () => null,
  )
  socket.destroy()
  return reply?.addresses ?? reply?.errno ?? EAI_AGAIN
}

function ptrName(address: string): string {
  const { words, family } = parseAddress(canonicalAddress(address.replace(/%.*/, '')))!
  return reverseName(words, family)
}

/** `dns.lookupService` tries the same sources as `dns.lookup`. */
function interceptReverseLookups(cares: Cares, names: NodeNames): void {
  const { getnameinfo } = cares
  /** The C library names a port only together with an address, and knows the loopback's without a name server. */
  const serviceAt = (port: number): Promise<string> =>
    new Promise(resolve => {
      const request = new cares.GetNameInfoReqWrap()
      request.oncomplete = (_error, _name, service) => resolve(service ?? String(port))
      getnameinfo.call(cares, request, '127.0.0.1', port)
    })

  cares.getnameinfo = (request, address, port) => {
    names.refresh()
    const known = names.hostsName(address)
    if (known === undefined && names.config().dns.servers.length === 0)
      return getnameinfo.call(cares, request, address, port)
    const lookup = known === undefined ? queryPtr(cares, ptrName(address)) : [known]
    void Promise.all([lookup, serviceAt(port)]).then(([found, service]) =>
      process.nextTick(() => {
        if (typeof found === 'string')
          request.oncomplete(NOT_FOUND_CODES.includes(found) ? EAI_NONAME : EAI_AGAIN)
        else if (found.length === 0) request.oncomplete(EAI_NONAME)
        else request.oncomplete(null, found[0], service)
      }),
    )
    return 0
  }
}

/** Loads `node:dns` late, because it captures parts of its binding on load, and we must have replaced them first. */
function newResolver(): ResolverHandle {
  const { Resolver } = createRequire(import.meta.url)('node:dns') as typeof import('node:dns')
  const resolver = new Resolver({ timeout: TIMEOUT_MS, tries: TRIES })
  return (resolver as unknown as { readonly _handle: ResolverHandle })._handle
}

/** AI_V4MAPPED of getaddrinfo(3): includes mapped IPv4 addresses if there is no IPv6 address, or if `isAll` is set. */
function asV6(addresses: readonly string[], isAll: boolean): string[] {
  const own = addresses.filter(address => isIP(address) === 6)
  const mapped = addresses.filter(address => isIP(address) === 4).map(address => `::ffff:${address}`)
  return isAll || own.length === 0 ? [...own, ...mapped] : own
}

function inOrder(addresses: readonly string[], order: number | boolean): string[] {
  const first = order === ORDER_4_FIRST ? 4 : order === ORDER_6_FIRST ? 6 : 0
  return addresses.toSorted((a, b) => Number(isIP(b) === first) - Number(isIP(a) === first))
}

function hostsFile(): { address: string; names: string[] }[] {
  let text: string
  try {
    text = readFileSync(HOSTS_FILE, 'utf8')
  } catch {
    return []
  }
  return text.split('\n').flatMap(line => {
    const [address = '', ...names] = line.replace(/#.*/, '').trim().split(/\s+/)
    return isIP(address) === 0 ? [] : [{ address, names }]
  })
}
