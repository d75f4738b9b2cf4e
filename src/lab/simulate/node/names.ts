/** `node:dns` for incarnations: names come from the host's stack. */
import dns from 'node:dns'
import { isIP } from 'node:net'
import { promisify } from 'node:util'
import { canonicalName, isLocalhost } from '../../../stack/base/address/hosts.ts'
import { lookupOf, noAnswerError } from '../../../stack/socket/lookup.ts'
import { currentIncarnation, type ProgramIncarnation, perIncarnation } from '../incarnation.ts'
import { beforeRealLookup, dnsChannel } from '../internals.ts'
import type { Patches, Untyped } from '../patches.ts'
import { refuseNetwork, socketHostOf, socketLookups } from './socket-host.ts'

/** The defaults of resolv.conf(5). */
const ATTEMPTS = 2
const TIMEOUT_US = 5_000_000

/** Calls back when a query of the host has reached the name server, or when all attempts have timed out. */
function queryServer(
  incarnation: ProgramIncarnation,
  done: (isAnswered: boolean) => void,
  attemptsLeft = ATTEMPTS,
): void {
  if (attemptsLeft === 0) done(false)
  else if (incarnation.owner.site?.query(incarnation.name) ?? true) done(true)
  else incarnation.afterWork(TIMEOUT_US, () => queryServer(incarnation, done, attemptsLeft - 1))
}

function lookup(
  incarnation: ProgramIncarnation,
  args: Untyped[],
  original: Untyped,
  isInstant = false,
): unknown {
  const [name, given, callback] = typeof args[1] === 'function' ? [args[0], {}, args[1]] : args
  // Node answers or refuses these without a query.
  if (typeof name !== 'string' || !name || isIP(name) || typeof callback !== 'function')
    return original(...args)
  original('127.0.0.1', given, () => {})
  const family = Number(String(given?.family ?? given).replace('IPv', '')) || 0
  const hints: number = given?.hints ?? 0
  const mapsV4 = family === 6 && (hints & dns.V4MAPPED) !== 0
  const order =
    given?.order ??
    (given?.verbatim == null ? dns.getDefaultResultOrder() : given.verbatim ? 'verbatim' : 'ipv4first')
  const complete = (error: unknown, found: unknown): void => {
    if (error) return callback(error)
    const sign =
      order === 'ipv6first' || (order === 'verbatim' && incarnation.owner.site?.listsIpv6First) ? -1 : 1
    const sorted = (found as dns.LookupAddress[]).toSorted((a, b) => sign * (a.family - b.family))
    const all = mapsV4 ? asV6(sorted, (hints & dns.ALL) !== 0) : sorted
    return given?.all ? callback(null, all) : callback(null, all[0]!.address, all[0]!.family)
  }
  const find = lookupOf({ ...socketHostOf(incarnation), lookup: undefined })
  const resolve = (): void =>
    find(name, { family: mapsV4 ? 0 : family, all: true }, (error, found) =>
      isInstant ? complete(error, found) : incarnation.afterWorkTime(() => complete(error, found)),
    )
  // These two are in every `/etc/hosts`.
  if (isLocalhost(name) || canonicalName(name) === incarnation.name) return resolve()
  return queryServer(incarnation, isAnswered => (isAnswered ? resolve() : callback(noAnswerError(name))))
}

/** AI_V4MAPPED of getaddrinfo(3): adds mapped IPv4 addresses if there is no IPv6 address, or if `isAll` is set. */
function asV6(found: dns.LookupAddress[], isAll: boolean): dns.LookupAddress[] {
  const own = found.filter(({ family }) => family === 6)
  const mapped = found.flatMap(({ address, family }) =>
    family === 4 ? { address: `::ffff:${address}`, family: 6 } : [],
  )
  return isAll || own.length === 0 ? [...own, ...mapped] : own
}

/** Returns the records, or the code of an error. */
async function query(
  incarnation: ProgramIncarnation,
  type: string,
  name: string,
): Promise<unknown[] | string> {
  const host = socketHostOf(incarnation)
  if (type === 'reverse') {
    const table = Object.entries({ localhost: ['127.0.0.1', '::1'], ...host.hosts })
    const names = table.flatMap(([each, addresses]) => (addresses.includes(name) ? [each] : []))
    return names.length > 0 ? names : isIP(name) ? dns.NOTFOUND : 'EINVAL'
  }
  const found = await host.findName!(name, 0)
  if (!found?.length) return found ? dns.NOTFOUND : dns.TIMEOUT
  const records = found.map(address => ({ address, ttl: 0, type: isIP(address) === 4 ? 'A' : 'AAAA' }))
  const matching =
    type === 'ANY' ? records : records.flatMap(each => (each.type === type ? [each.address] : []))
  return matching.length > 0 ? matching : dns.NODATA
}

function patchQueries(patches: Patches): void {
  /** The resolver of each unanswered request. Hosts share the default resolver, but each cancels only its own. */
  const pendingOf = perIncarnation(() => new Map<object, object>())
  const complete = (incarnation: ProgramIncarnation, request: object, records: unknown[] | string): void =>
    incarnation.guard(() => dnsChannel.complete(request, records))
  for (const [method, type] of dnsChannel.queries)
    patches.swap(dnsChannel.prototype, method, function (incarnation, [request, name]) {
      const pending = pendingOf(incarnation).set(request, this)
      const finish = (records: unknown[] | string): void =>
        incarnation.afterWorkTime(() => pending.delete(request) && complete(incarnation, request, records))
      queryServer(incarnation, isAnswered =>
        isAnswered ? query(incarnation, type, name).then(finish) : finish(dns.TIMEOUT),
      )
      return 0
    })
  patches.swap(dnsChannel.prototype, 'cancel', function (incarnation) {
    const pending = pendingOf(incarnation)
    for (const [request, resolver] of pending)
      if (resolver === this && pending.delete(request))
        process.nextTick(complete, incarnation, request, dns.CANCELLED)
  })
}

export function patchNames(patches: Patches): void {
  const real = dns.lookup
  patches.swap(dns, 'lookup', lookup)
  const simulated = dns.lookup
  socketLookups.set(
    simulated,
    incarnation =>
      (...args) =>
        void lookup(incarnation, args, real, true),
  )
  patches.swap(dns.promises, 'lookup', (_incarnation, [name, options], original) => {
    // This form has other rules for its options than the one with a callback.
    if (options !== undefined) void original('127.0.0.1', options)
    return promisify(simulated)(name, options)
  })
  patchQueries(patches)
  patches.swap(dnsChannel.prototype, 'setServers', incarnation =>
    refuseNetwork(
      incarnation,
      'dns.setServers cannot be simulated',
      'Give a host the name that is asked for.',
    ),
  )
  beforeRealLookup(patches, () => {
    const incarnation = currentIncarnation()
    const hint = "Use dns.reverse for dns.lookupService, and import dns.lookup in a host's files."
    if (incarnation) refuseNetwork(incarnation, 'this lookup would reach the real network', hint)
  })
}
