/** `node:dns` for lives: names come from the host's stack. */
import dns from 'node:dns'
import { isIP } from 'node:net'
import { promisify } from 'node:util'
import { lookupOf } from '../../../stack/socket/net-classes.ts'
import { beforeRealLookup, dnsChannel } from '../internals.ts'
import { currentLife, type Life } from '../life.ts'
import type { Patches, Untyped } from '../patches.ts'
import { refuseNetwork, socketHostOf } from './socket-host.ts'

function lookup(life: Life, args: Untyped[], original: Untyped): unknown {
  const [name, given, callback] = typeof args[1] === 'function' ? [args[0], {}, args[1]] : args
  // Node answers or refuses these without a query.
  if (typeof name !== 'string' || !name || isIP(name) || typeof callback !== 'function')
    return original(...args)
  original('127.0.0.1', given, () => {})
  const family = Number(String(given?.family ?? given).replace('IPv', '')) || 0
  return lookupOf(socketHostOf(life))(name, { family, all: true }, (error, found) => {
    if (error) return callback(error)
    const sign = (given?.order ?? dns.getDefaultResultOrder()) === 'ipv6first' ? -1 : 1
    const all = (found as dns.LookupAddress[]).toSorted((a, b) => sign * (a.family - b.family))
    return given?.all ? callback(null, all) : callback(null, all[0]!.address, all[0]!.family)
  })
}

/** Returns the records, or the code of an error. */
async function query(life: Life, type: string, name: string): Promise<unknown[] | string> {
  const host = socketHostOf(life)
  if (type === 'reverse') {
    const table = Object.entries({ localhost: ['127.0.0.1', '::1'], ...host.hosts })
    const names = table.flatMap(([each, addresses]) => (addresses.includes(name) ? [each] : []))
    return names.length > 0 ? names : isIP(name) ? dns.NOTFOUND : 'EINVAL'
  }
  const found = await host.findName!(name, 0)
  if (!found?.length) return found ? dns.NOTFOUND : dns.TIMEOUT
  const records = found.map(address => ({ address, ttl: 0, type: isIP(address) === 4 ? 'A' : 'AAAA' }))
  const asked = type === 'ANY' ? records : records.flatMap(each => (each.type === type ? [each.address] : []))
  return asked.length > 0 ? asked : dns.NODATA
}

export function patchNames(patches: Patches): void {
  patches.swap(dns, 'lookup', lookup)
  patches.swap(dns.promises, 'lookup', (_life, [name, options]) => promisify(dns.lookup)(name, options))
  for (const [method, type] of dnsChannel.queries)
    patches.swap(dnsChannel.prototype, method, (life, [request, name]) => {
      void query(life, type, name).then(answer => life.guard(() => dnsChannel.complete(request, answer)))
      return 0
    })
  patches.swap(dnsChannel.prototype, 'setServers', life =>
    refuseNetwork(life, 'dns.setServers cannot be simulated', 'Give a host the name that is asked for.'),
  )
  beforeRealLookup(patches, () => {
    const life = currentLife()
    const hint = "Use dns.reverse for dns.lookupService, and import dns.lookup in a host's files."
    if (life) refuseNetwork(life, 'this lookup would reach the real network', hint)
  })
}
