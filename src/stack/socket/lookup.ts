/** Resolves names without a name server: a socket's default unless its program supplies a better lookup. */

import { isIP, type LookupFunction } from 'node:net'
import { formerHostHintIn } from '../base/address/former-names.ts'
import { addressesOfHost, isLocalhost } from '../base/address/hosts.ts'
import type { Lookup } from './dgram/types.ts'
import type { Hosts, SocketHost } from './host.ts'

/** Resolves a numeric address to itself, and `localhost` to the loopback address. Other names fail. */
function findAddress(
  name: string,
  family: 4 | 6,
  callback: (error: Error | null, address: string, family: number) => void,
): void {
  const version = isIP(name)
  if (version !== 0) return process.nextTick(callback, null, name, version)
  if (isLocalhost(name)) return process.nextTick(callback, null, family === 4 ? '127.0.0.1' : '::1', family)
  return process.nextTick(callback, notFound(name), '', 0)
}

function notFound(name: string, hint?: string): Error {
  return Object.assign(new Error(`getaddrinfo ENOTFOUND ${name}${hint === undefined ? '' : `: ${hint}`}`), {
    errno: -3_008,
    code: 'ENOTFOUND',
    syscall: 'getaddrinfo',
    hostname: name,
  })
}

/** Returns the default lookup function for a host's sockets. */
export function lookupOf(host: SocketHost): LookupFunction {
  if (host.lookup !== undefined) return host.lookup
  const table = lookupIn(host.hosts) as LookupFunction
  if (host.findName === undefined) return table
  return (name, options, callback) =>
    table(name, options, (error, found, version) => {
      if (error === null || isLocalhost(name)) return callback(error, found, version)
      const family = options.family === 4 || options.family === 6 ? options.family : 0
      host.findName!(name, family).then(
        addresses => {
          if (addresses === null) process.nextTick(callback, noAnswerError(name), '', 0)
          else if (addresses.length === 0) process.nextTick(callback, error, '', 0)
          else (lookupIn({ [name]: addresses }) as LookupFunction)(name, options, callback)
        },
        // The host is closed, or its node has ended.
        failure => process.nextTick(callback, failure, '', 0),
      )
    })
}

/** The error of a lookup that no name server has answered. */
export const noAnswerError = (name: string): Error =>
  Object.assign(new Error(`getaddrinfo EAI_AGAIN ${name}`), {
    errno: -3_001,
    code: 'EAI_AGAIN',
    syscall: 'getaddrinfo',
    hostname: name,
  })

/** One address of a name. */
export interface ResolvedAddress {
  readonly address: string
  readonly family: number
}

/** Like {@link findAddresses}, but also resolves the names in a table. */
export const lookupIn =
  (hosts: Hosts = {}): typeof findAddresses =>
  (name, options, callback) => {
    const found = addressesOfHost(hosts, name)
    const hint = found.length === 0 ? formerHostHintIn(hosts, name) : undefined
    if (hint !== undefined) return process.nextTick(callback, notFound(name, hint), '', 0)
    const known = found.map(address => ({ address, family: isIP(address) }))
    finishLookup(name, known.length > 0 ? known : localAddresses(name), options, callback)
  }

const LOOPBACKS: readonly ResolvedAddress[] = [
  { address: '127.0.0.1', family: 4 },
  { address: '::1', family: 6 },
]

/**
 * As {@link findAddress}, in the shape of `dns.lookup`: one address, or `options.all` of them.
 * @param options - `family` 4 or 6, or anything else for both
 */
export function findAddresses(
  name: string,
  options: { readonly family?: unknown; readonly all?: boolean | undefined },
  callback: (error: Error | null, found: string | readonly ResolvedAddress[], family?: number) => void,
): void {
  finishLookup(name, localAddresses(name), options, callback)
}

function localAddresses(name: string): readonly ResolvedAddress[] {
  const version = isIP(name)
  if (version !== 0) return [{ address: name, family: version }]
  return isLocalhost(name) ? LOOPBACKS : []
}

function finishLookup(
  name: string,
  known: readonly ResolvedAddress[],
  { family, all }: Parameters<typeof findAddresses>[1],
  callback: Parameters<typeof findAddresses>[2],
): void {
  const found = known.filter(one => (family !== 4 && family !== 6) || one.family === family)
  const first = found[0]
  if (first === undefined) process.nextTick(callback, notFound(name), '', 0)
  else if (all === true) process.nextTick(callback, null, found)
  else process.nextTick(callback, null, first.address, first.family)
}

/** The lookup function for a host's datagram sockets: the host's own if it has one, otherwise {@link findAddress}. */
export function datagramLookupOf(host: SocketHost): Lookup {
  if (host.lookup === undefined && host.hosts === undefined) return findAddress
  const lookup = lookupOf(host)
  return (name, family, callback) => {
    // Node calls this for each datagram that has an address, so the text is parsed only once.
    const version = isIP(name)
    if (version !== 0) return process.nextTick(callback, null, name, version)
    lookup(name, { family }, (error, found, itsVersion) =>
      callback(error, found as string, itsVersion ?? family),
    )
  }
}
