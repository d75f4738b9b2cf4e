/** The zone of a node's DNS server: the services in its domain, and the hosts of the node. */

import type { DnsZone, ZoneAnswer } from '../../../../node/dns/answers.ts'
import { RCODE, TYPE } from '../../../../node/dns/constants.ts'
import type { DnsRecord } from '../../../../node/dns/writer.ts'
import { parseAddress } from '../../../../stack/base/address/address.ts'
import { canonicalName, reverseName } from '../../../../stack/base/address/hosts.ts'
import type { Hosts } from '../../../../stack/socket/host.ts'
import type { Instance } from '../instance.ts'

/** The service lookup that a zone needs; `Names` implements it. */
export interface ServiceLookup {
  readonly isValid: boolean
  readonly services: ReadonlyMap<string, readonly Instance[]>
}

export interface ZoneOptions {
  /** Domain under which services are found, such as `lan`. */
  readonly domain: string
  /** TTL of answers, in seconds. */
  readonly ttl: number
  readonly names: ServiceLookup | null
  readonly hosts: () => Hosts
  /** Addresses of the server itself. */
  readonly addresses: () => readonly string[]
}

const NONE: readonly never[] = []
/** The name for service type enumeration (RFC 6763 §9). */
const BROWSING = '_services._dns-sd._udp'
const HINFO_TTL = 3_600
/** The zone's SOA timers. The values do not matter, since there are no secondary servers. */
const SOA_TIMES = [3_600, 600, 86_400] as const

/** The instances that get new work: only healthy ones, unless there are none. */
export function available(instances: readonly Instance[]): readonly Instance[] {
  const healthy = instances.filter(({ health }) => health === 'well')
  if (healthy.length > 0) return healthy
  const unhealthy = instances.filter(({ health }) => health === 'ill')
  return unhealthy.length > 0 ? unhealthy : instances
}

/** Sorts the instances that get the least traffic last, since an answer may have no room for all. */
const bestFirst = (instances: readonly Instance[]): readonly Instance[] =>
  instances.toSorted((a, b) => a.priority - b.priority || b.weight - a.weight)

/** The instances whose addresses go into answers that carry no priorities and weights. */
function firstChoice(instances: readonly Instance[]): readonly Instance[] {
  const eligible = available(instances)
  const best = eligible.filter(({ priority }) => priority === eligible[0]?.priority)
  const weighty = best.filter(({ weight }) => weight > 0)
  return weighty.length > 0 ? weighty : best
}

/** One instance for each distinct text, so that no record is repeated. */
const distinctByText = (instances: readonly Instance[]): readonly Instance[] => [
  ...new Map(instances.map(each => [JSON.stringify(each.text), each])).values(),
]

export class Zone implements DnsZone {
  private readonly options: ZoneOptions
  /** Host names by the name of their PTR query; null until needed. */
  private owners: Map<string, string[]> | null = null
  /** Addresses by host name, in lower case. */
  private hosts = new Map<string, readonly string[]>()
  /** Ancestors of this zone's names; null until needed. */
  private parents: Set<string> | null = null
  private hostsRead: Hosts | null = null
  private wasValid = true

  constructor(options: ZoneOptions) {
    this.options = options
    this.invalidate()
  }

  /**
   * Whether the hosts, or the validity of the service list, changed since the last {@link invalidate}. Changes to
   * individual services are reported to the zone's owner instead.
   */
  get isStale(): boolean {
    return this.hostsRead !== this.options.hosts() || this.wasValid !== this.isValid
  }

  private get isValid(): boolean {
    return this.options.names?.isValid ?? true
  }

  /** Discards cached data after a change. */
  invalidate(): void {
    this.owners = null
    this.wasValid = this.isValid
    this.hostsRead = this.options.hosts()
    this.parents = null
    this.hosts = new Map()
    for (const [written, addresses] of Object.entries(this.hostsRead)) {
      const name = canonicalName(written)
      this.hosts.set(name, [...(this.hosts.get(name) ?? NONE), ...addresses])
    }
  }

  /** @param name - in lower case @returns null if the query should be forwarded */
  find(name: string, type: number): ZoneAnswer | null {
    const { domain } = this.options
    const addresses = this.hostAddresses(name)
    if (addresses !== null) return this.selectRecords(name, type, this.addressRecords(name, addresses))
    if (name === domain) return this.selectRecords(name, type, [this.soa, this.ns])
    if (!this.has(name)) return name.endsWith('.arpa') ? this.reverse(name, type) : null
    const labels = name.slice(0, -domain.length - 1).split('.')
    if (labels.length === 1 && labels[0] === 'ns')
      return this.selectRecords(name, type, this.addressRecords(name, this.options.addresses()))
    if (!this.isValid) return { rcode: RCODE.SERVFAIL, answers: NONE, additional: NONE }
    const found = this.service(name, labels, type)
    if (found !== null) return found
    return {
      rcode: this.hasNamesBelow(name) ? RCODE.NOERROR : RCODE.NXDOMAIN,
      answers: NONE,
      additional: NONE,
    }
  }

  /**
   * Whether `name` has names below it. It then exists even without records: NXDOMAIN would deny those names too (RFC
   * 8020 §3.1).
   */
  hasNamesBelow(name: string): boolean {
    this.parents ??= this.findParents()
    return this.parents.has(name)
  }

  private findParents(): Set<string> {
    const { domain } = this.options
    this.owners ??= this.findOwners()
    const hosts = [...this.hosts.keys()].flatMap(host => [host, `${host}.${domain}`])
    const parents = new Set<string>()
    for (const name of [...hosts, ...this.owners.keys(), `${BROWSING}.${domain}`])
      for (let dot = name.indexOf('.'); dot >= 0; dot = name.indexOf('.', dot + 1))
        parents.add(name.slice(dot + 1))
    return parents
  }

  /** Whether a name is in the domain of services. */
  has(name: string): boolean {
    const { domain } = this.options
    return name === domain || name.endsWith(`.${domain}`)
  }

  /** The SOA record, which sets how long a client may cache a negative answer. */
  get soa(): DnsRecord {
    const { domain: name, ttl } = this.options
    return {
      name,
      type: TYPE.SOA,
      ttl,
      write: writer => {
        writer.name(`ns.${name}`)
        writer.name(`hostmaster.${name}`)
        for (const value of [1, ...SOA_TIMES, ttl]) writer.u32(value)
      },
    }
  }

  private get ns(): DnsRecord {
    const { domain: name, ttl } = this.options
    return { name, type: TYPE.NS, ttl, write: writer => writer.name(`ns.${name}`) }
  }

  /** Selects a name's records of the requested type. */
  private selectRecords(
    name: string,
    type: number,
    records: readonly DnsRecord[],
    additional: readonly DnsRecord[] = NONE,
  ): ZoneAnswer {
    // RFC 8482 §4.2: the answer to a query of type ANY.
    const hinfo: DnsRecord = {
      name,
      type: TYPE.HINFO,
      ttl: HINFO_TTL,
      write: writer => {
        writer.text('RFC8482')
        writer.text('')
      },
    }
    if (type === TYPE.ANY) return { rcode: RCODE.NOERROR, answers: [hinfo], additional: NONE }
    const answers = records.filter(record => record.type === type)
    const more = answers.length > 0 && type === TYPE.SRV ? additional : NONE
    return { rcode: RCODE.NOERROR, answers, additional: more }
  }

  /** Whether a host has the name of a service; the host takes precedence. */
  isShadowed(service: string): boolean {
    return this.hostAddresses(`${service}.${this.options.domain}`) !== null
  }

  private hostAddresses(name: string): readonly string[] | null {
    const end = `.${this.options.domain}`
    const short = name.endsWith(end) ? name.slice(0, -end.length) : name
    return this.hosts.get(name) ?? this.hosts.get(short) ?? null
  }

  private addressRecords(name: string, addresses: readonly string[]): DnsRecord[] {
    const { ttl } = this.options
    // RFC 2181 §5: each record once, also if several instances are on one host.
    return [...new Set(addresses)].flatMap(text => {
      const address = parseAddress(text)
      if (address === null) return []
      const type = address.family === 4 ? TYPE.A : TYPE.AAAA
      const words = address.family === 4 ? address.words.slice(3) : address.words
      return [{ name, type, ttl, write: writer => writer.words(words) }]
    })
  }

  private service(name: string, labels: readonly string[], type: number): ZoneAnswer | null {
    const { services = new Map<string, readonly Instance[]>() } = this.options.names ?? {}
    const last = labels.at(-1)!
    if (labels.join('.') === BROWSING) return this.serviceTypes(name, type, services)
    if (last === '_tcp' || last === '_udp') return this.byProtocol(name, labels, type, services)
    const found = services.get(last)
    if (found === undefined || labels.length > 2) return null
    const instance = found.find(each => each.name === labels[0])
    if (labels.length === 2 && instance === undefined) return null
    const eligible = instance === undefined || labels.length === 1 ? bestFirst(available(found)) : [instance]
    const first = labels.length === 1 ? firstChoice(found) : eligible
    const addresses = this.addressRecords(
      name,
      first.flatMap(each => each.addresses),
    )
    const more = [
      ...eligible.map(each => this.srv(name, each)),
      ...distinctByText(eligible).map(each => this.txt(name, each)),
    ]
    return this.selectRecords(name, type, [...addresses, ...more], this.targets(eligible))
  }

  /** Answers for names like `_web._tcp` (RFC 2782), and for their instances when browsing (RFC 6763). */
  private byProtocol(
    name: string,
    labels: readonly string[],
    type: number,
    services: ServiceLookup['services'],
  ): ZoneAnswer | null {
    const protocol = labels.at(-1) === '_udp' ? 'udp' : 'tcp'
    if (labels.length === 1) return this.selectRecords(name, type, NONE)
    const service = labels.at(-2)!
    if (!service.startsWith('_') || labels.length > 3) return null
    const found = (services.get(service.slice(1)) ?? NONE).filter(each => each.protocol === protocol)
    const chosen =
      labels.length === 2 ? bestFirst(available(found)) : found.filter(each => each.name === labels[0])
    if (chosen.length === 0) return null
    const srv = chosen.map(each => this.srv(name, each))
    const { ttl } = this.options
    const more: DnsRecord[] =
      labels.length === 3
        ? chosen.map(each => this.txt(name, each))
        : chosen.map(each => ({
            name,
            type: TYPE.PTR,
            ttl,
            write: writer => writer.name(`${each.name}.${name}`),
          }))
    return this.selectRecords(name, type, [...srv, ...more], this.targets(chosen))
  }

  /** Lists the service types available for browsing (RFC 6763 §9). */
  private serviceTypes(name: string, type: number, services: ServiceLookup['services']): ZoneAnswer {
    const { domain, ttl } = this.options
    const kinds = [...services].flatMap(([service, instances]) =>
      instances.map(({ protocol }) => `_${service}._${protocol}.${domain}`),
    )
    const records = [...new Set(kinds)].map(kind => ({
      name,
      type: TYPE.PTR,
      ttl,
      write: (writer: Parameters<DnsRecord['write']>[0]) => writer.name(kind),
    }))
    return this.selectRecords(name, type, records)
  }

  private nameOf({ name, service }: Instance): string {
    return `${name}.${service}.${this.options.domain}`
  }

  private srv(name: string, instance: Instance): DnsRecord {
    const { priority, weight, port } = instance
    return {
      name,
      type: TYPE.SRV,
      ttl: this.options.ttl,
      write: writer => {
        for (const value of [priority, weight, port]) writer.u16(value)
        writer.name(this.nameOf(instance), true)
      },
    }
  }

  private txt(name: string, { text }: Instance): DnsRecord {
    const texts = Object.entries(text).map(([key, value]) => `${key}=${value}`)
    return {
      name,
      type: TYPE.TXT,
      ttl: this.options.ttl,
      // RFC 6763 §6.1: a TXT record with no strings gets a single empty string.
      write: writer => {
        for (const each of texts.length === 0 ? [''] : texts) writer.text(each)
      },
    }
  }

  private targets(instances: readonly Instance[]): DnsRecord[] {
    return instances.flatMap(each => this.addressRecords(this.nameOf(each), each.addresses))
  }

  private reverse(name: string, type: number): ZoneAnswer | null {
    this.owners ??= this.findOwners()
    const owners = this.owners.get(name)
    if (owners === undefined) return null
    const { ttl } = this.options
    const records = owners.map(owner => ({
      name,
      type: TYPE.PTR,
      ttl,
      write: (writer: Parameters<DnsRecord['write']>[0]) => writer.name(owner),
    }))
    return this.selectRecords(name, type, records)
  }

  private findOwners(): Map<string, string[]> {
    const found = new Map<string, string[]>()
    const add = (addresses: readonly string[], owner: string): void => {
      for (const text of addresses) {
        const address = parseAddress(text)
        if (address === null) continue
        const name = reverseName(address.words, address.family)
        const owners = found.get(name)
        if (owners === undefined) found.set(name, [owner])
        else if (!owners.includes(owner)) owners.push(owner)
      }
    }
    for (const [host, addresses] of this.hosts) add(addresses, host)
    for (const instances of this.options.names?.services.values() ?? [])
      for (const instance of instances) add(instance.addresses, this.nameOf(instance))
    return found
  }
}
