/**
 * Reads the `.conf` files of wg(8) and wg-quick(8). No message repeats a value of the file, because a value in the
 * wrong place may be a key.
 *
 * Keys may be in any case. An `Address` may end in .0 or .255.
 */

import {
  addressBits,
  formatAddress,
  formatPrefix,
  type IpAddress,
  network,
  type Prefix,
  parseAddress,
  parsePrefix,
  sameAddress,
} from '../../base/address/address.ts'
import { isPort, splitHostPort } from '../../base/address/hosts.ts'
import { StackError } from '../../base/errors.ts'
import { MTU_MIN } from '../../base/wire.ts'
import { formatKey, KeyPair, parseKey } from './primitives.ts'

export const PEERS_MAX = 4_096
/** The largest packet whose message fits a UDP datagram over IPv6. */
export const TUNNEL_MTU_MAX = 65_455
const PROBLEMS_MAX = 20
/** The usual hook for a key that is kept apart. Group 1 is its file, unless only a shell could find the key. */
const KEY_HOOK =
  /^p(?:re|ost)up\s*=\s*wg +set +\S+ +private-key +(?:(?:<\(cat +)?["']?([\w%./@+-]+)["']?\)?$)?/i
const DOMAIN = /^(?=.{1,254}$)[a-z0-9_][a-z0-9_-]{0,62}(?:\.[a-z0-9_][a-z0-9_-]{0,62})*\.?$/i

export interface EndpointConf {
  readonly host: string
  /** Null if `host` is a name. */
  readonly address: IpAddress | null
  readonly port: number
}

export interface PeerConf {
  /** Line of the `[Peer]`. Messages name a peer by it. */
  readonly line: number
  publicKey: Uint8Array
  presharedKey: Uint8Array | null
  allowedIps: Prefix[]
  endpoint: EndpointConf | null
  /** Interval of persistent keepalives; 0 for none. */
  keepaliveSeconds: number
}

export interface WireguardConf {
  readonly file: string
  privateKey: Uint8Array
  /** 0 for any. */
  listenPort: number
  mtu: number | null
  /** False with `Table = off`: the allowed addresses get no routes. */
  makesRoutes: boolean
  readonly addresses: Prefix[]
  readonly servers: string[]
  readonly search: string[]
  peers: PeerConf[]
  /** Warnings about lines that have no effect here, each with file and line. */
  readonly warnings: string[]
}

/** Parts of the node that the reader uses. */
export interface ConfHelpers {
  /** Returns the reason why a tunnel cannot have an address, or null. */
  addressFault?(prefix: Prefix): string | null
  /** @param path - may contain `%i` @returns null if the file cannot be read */
  readKeyFile?(path: string): string | null
}

/** A mistake in one value. Its message completes a sentence that begins with the setting's name. */
class BadValue extends Error {}

function bad(expected: string): never {
  throw new BadValue(expected)
}

const requireKey = (text: string): Uint8Array =>
  parseKey(text) ?? bad('must be 44 characters of base64 that end in "=", as "putnext wg" prints them')

function requireInteger(text: string, min: number, max: number): number {
  const value = /^\d{1,5}$/.test(text) ? Number(text) : -1
  return value >= min && value <= max ? value : bad(`must be a number from ${min} to ${max}`)
}

const splitItems = (text: string): string[] => text.split(/[\s,]+/).filter(item => item !== '')

function requirePrefix(text: string): Prefix {
  const address = text.includes('/') ? null : parseAddress(text)
  const prefix = address === null ? parsePrefix(text) : { address, length: addressBits(address.family) }
  if (prefix !== null && !text.includes('%')) return prefix
  return bad('must be addresses with commas between them, as 10.0.0.2/24, fd00::2/64')
}

/** A name whose last label is a number is a mistyped address. */
const isHostname = (text: string): boolean => DOMAIN.test(text) && !/(?:^|\.)\d+\.?$/.test(text)

function requireEndpoint(text: string): EndpointConf {
  const [host = '', digits] = splitHostPort(text, 'needsPort')
  const address = host.includes('%') ? null : parseAddress(host)
  const port = Number(digits)
  if ((address !== null || isHostname(host)) && isPort(port)) return { host, address, port }
  return bad('must be a host and a port, as vpn.example.org:51820, 192.0.2.1:51820 or [2001:db8::1]:51820')
}

/** Applies a value. @returns a warning, or nothing */
type Setter<Section> = (section: Section, value: string, helpers: ConfHelpers) => unknown

const ignoreHook = (): string => 'is not run: Putnext never runs commands from this file'
const ignoreAppSetting = (): string =>
  'is ignored: only the programs of "putnext run" and "putnext socks" use the link'

const INTERFACE: Readonly<Record<string, Setter<WireguardConf>>> = {
  PrivateKey: (conf, value) => Object.assign(conf, { privateKey: requireKey(value) }),
  ListenPort: (conf, value) => Object.assign(conf, { listenPort: requireInteger(value, 0, 65_535) }),
  MTU: (conf, value) =>
    Object.assign(conf, { mtu: value === '' ? null : requireInteger(value, MTU_MIN, TUNNEL_MTU_MAX) }),
  Address: ({ addresses }, value, { addressFault }) => {
    for (const prefix of splitItems(value).map(requirePrefix)) {
      const fault = addressFault?.(prefix)
      if (fault) bad(`cannot be used: ${fault}`)
      // If an address comes twice, its wider subnet contains the other.
      const at = addresses.findIndex(({ address }) => sameAddress(address, prefix.address))
      if (at < 0) addresses.push(prefix)
      else if (prefix.length < addresses[at]!.length) addresses[at] = prefix
    }
  },
  DNS: (conf, value) => {
    for (const item of splitItems(value)) {
      const address = parseAddress(item)
      if (address !== null) conf.servers.push(formatAddress(address))
      else if (isHostname(item)) conf.search.push(item.replace(/\.$/, '').toLowerCase())
      // systemd-resolved's routing domains: all names go to the link's servers anyway.
      else if (!item.startsWith('~')) bad('must be addresses of name servers, and domains to search')
    }
  },
  Table: (conf, value) => {
    conf.makesRoutes = value.toLowerCase() !== 'off'
    return /^(?:off|auto|main|)$/i.test(value) ? null : 'is ignored: a node has one routing table'
  },
  FwMark: (_, value) => (/^(?:off|0)$/i.test(value) ? null : "is ignored: the host's routes are not changed"),
  SaveConfig: (_, value) => (/^false$/i.test(value) ? null : 'is ignored: Putnext never writes this file'),
  PreUp: ignoreHook,
  PostUp: ignoreHook,
  PreDown: ignoreHook,
  PostDown: ignoreHook,
  IncludedApplications: ignoreAppSetting,
  ExcludedApplications: ignoreAppSetting,
}

const PEER: Readonly<Record<string, Setter<PeerConf>>> = {
  PublicKey: (peer, value) => Object.assign(peer, { publicKey: requireKey(value) }),
  PresharedKey: (peer, value) => Object.assign(peer, { presharedKey: requireKey(value) }),
  Endpoint: (peer, value) => Object.assign(peer, { endpoint: requireEndpoint(value) }),
  AllowedIPs: (peer, value) => {
    for (const item of splitItems(value)) peer.allowedIps.push(network(requirePrefix(item)))
  },
  PersistentKeepalive: (peer, value) =>
    Object.assign(peer, { keepaliveSeconds: /^off$/i.test(value) ? 0 : requireInteger(value, 0, 65_535) }),
}

/** Stands for a key that the file has not given yet. */
const NO_KEY = new Uint8Array(0)

const findSettingName = (table: object, written: string): string | undefined =>
  Object.keys(table).find(name => name.toLowerCase() === written.toLowerCase())

class ConfReader {
  readonly conf: WireguardConf
  readonly problems: string[] = []
  private section: PeerConf | 'interface' | 'unknown' | null = null
  private interfaceLine = 0
  private line = 0
  private keyHook: { readonly line: number; readonly path: string | undefined } | null = null
  private readonly helpers: ConfHelpers

  constructor(file: string, helpers: ConfHelpers) {
    this.helpers = helpers
    const lists = { addresses: [], servers: [], search: [], peers: [], warnings: [] }
    this.conf = { file, privateKey: NO_KEY, listenPort: 0, mtu: null, makesRoutes: true, ...lists }
  }

  read(written: string): void {
    this.line++
    const text = written.split('#', 1)[0]!.trim()
    if (text === '') return
    if (text.startsWith('[')) return this.begin(text.replace(/\s/g, '').toLowerCase())
    const { section, line } = this
    const hook = section === 'interface' ? KEY_HOOK.exec(text) : null
    if (hook !== null) this.keyHook = { line, path: hook[1] }
    const equals = text.indexOf('=')
    if (equals < 0) return this.refuse('expected "Name = value", a [section], or a comment after "#"')
    const [name, value] = [text.slice(0, equals).trim(), text.slice(equals + 1).trim()]
    if (section === null) this.refuse('a setting must stand below [Interface] or [Peer]')
    else if (section === 'interface') this.set(INTERFACE, this.conf, name, value)
    else if (section !== 'unknown') this.set(PEER, section, name, value)
  }

  private begin(header: string): void {
    const { line } = this
    if (header === '[interface]') {
      this.section = 'interface'
      this.interfaceLine ||= line
    } else if (header === '[peer]') {
      const unset = { presharedKey: null, allowedIps: [], endpoint: null, keepaliveSeconds: 0 }
      this.section = { line, publicKey: NO_KEY, ...unset }
      if (this.conf.peers.push(this.section) === PEERS_MAX + 1)
        this.refuse(`a link has at most ${PEERS_MAX} peers`)
    } else {
      this.section = 'unknown'
      this.refuse('unknown section: there are [Interface] and [Peer]')
    }
  }

  private set<Section>(
    table: Readonly<Record<string, Setter<Section>>>,
    section: Section,
    written: string,
    value: string,
  ): void {
    const name = findSettingName(table, written)
    if (name === undefined) return this.refuse(unknownSetting(written, table))
    try {
      const warning = table[name]!(section, value, this.helpers)
      if (typeof warning === 'string') this.warn(`${name} ${warning}`)
    } catch (error) {
      if (!(error instanceof BadValue)) throw error
      this.refuse(`${name} ${error.message}`)
    }
  }

  /** Checks the file as a whole, once each line is right. */
  finish(): void {
    const { conf } = this
    if (this.interfaceLine === 0) return this.refuse('there is no [Interface]: is this a WireGuard file?', 1)
    if (conf.privateKey === NO_KEY && !this.readKeyFile()) return
    const own = new KeyPair(conf.privateKey)
    const known = new Map<string, PeerConf>()
    conf.peers = conf.peers.filter(peer => {
      const { publicKey, line } = peer
      const key = formatKey(publicKey)
      if (publicKey === NO_KEY) this.refuse('[Peer] has no PublicKey', line)
      else if (own.agree(publicKey) === null)
        this.refuse("this peer's PublicKey belongs to no private key", line)
      const first = known.get(key)
      if (first !== undefined) {
        // As in wg(8), the later section replaces AllowedIPs, and the other settings that it has.
        this.warn(`this peer replaces settings of that in line ${first.line}, which has its PublicKey`, line)
        Object.assign(first, Object.fromEntries(Object.entries(peer).filter(([, value]) => value)))
        return false
      }
      known.set(key, peer)
      // All members of a mesh may have the same list of peers.
      const isOwn = key === formatKey(own.publicKey)
      if (isOwn) this.warn('this peer is ignored: its PublicKey is that of [Interface]', line)
      return !isOwn
    })
    this.dedupeAllowedIps()
  }

  /** Reads the file that a hook would give to wg(8). @returns false if there is no key */
  private readKeyFile(): boolean {
    const { line = this.interfaceLine, path } = this.keyHook ?? {}
    const key = path === undefined ? null : parseKey(this.helpers.readKeyFile?.(path)?.trim() ?? '')
    const reason = path === undefined ? 'this command is not run' : 'its file cannot be read, or has no key'
    if (key !== null) {
      this.conf.privateKey = key
      this.warn("the private key is read from this command's file", line)
    } else if (this.keyHook === null)
      this.refuse('[Interface] has no PrivateKey: "putnext wg genkey" makes one', line)
    else this.refuse(`there is no PrivateKey, and ${reason}: write the key as "PrivateKey = KEY"`, line)
    return key !== null
  }

  /** As in wg(8), a prefix belongs to the last peer that lists it. */
  private dedupeAllowedIps(): void {
    const owners = new Map<string, number>()
    for (const peer of this.conf.peers.toReversed())
      peer.allowedIps = peer.allowedIps.filter(prefix => {
        const owner = owners.get(formatPrefix(prefix))
        if (owner === undefined) owners.set(formatPrefix(prefix), peer.line)
        else if (owner !== peer.line)
          this.warn(
            `${formatPrefix(prefix)} goes to the peer in line ${owner}, which lists it too`,
            peer.line,
          )
        return owner === undefined
      })
  }

  private refuse(message: string, line = this.line): void {
    if (this.problems.length < PROBLEMS_MAX) this.problems.push(`${this.conf.file}:${line}: ${message}`)
  }

  private warn(message: string, line = this.line): void {
    const { warnings, file } = this.conf
    if (warnings.length < PROBLEMS_MAX) warnings.push(`${file}:${line}: ${message}`)
  }
}

function unknownSetting(written: string, table: object): string {
  const [here, there, other] =
    table === PEER ? ['[Peer]', '[Interface]', INTERFACE] : ['[Interface]', '[Peer]', PEER]
  const misplaced = findSettingName(other, written)
  if (misplaced !== undefined) return `${misplaced} belongs below ${there}`
  // A key alone on a line looks like a name before "=".
  const name = /^[a-z][a-z0-9 _-]{0,23}$/i.test(written) ? ` "${written}"` : ''
  return `unknown setting${name}: ${here} has ${Object.keys(table).slice(0, 6).join(', ')}`
}

/**
 * @param file - its name, for messages
 * @throws StackError `ERR_BAD_CONFIG` with the file and line of each mistake
 */
export function parseConf(text: string, file: string, helpers: ConfHelpers = {}): WireguardConf {
  const reader = new ConfReader(file, helpers)
  for (const line of text.split(/\r\n|\r|\n/)) reader.read(line)
  if (reader.problems.length === 0) reader.finish()
  if (reader.problems.length > 0) throw new StackError('ERR_BAD_CONFIG', reader.problems.join('\n'))
  return reader.conf
}
