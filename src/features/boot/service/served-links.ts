/** The links on which the service answers, and the networks whose machines may ask. */

import type { ServiceContext } from '../../../node/services/declaration.ts'
import { SELF_LINK } from '../../../stack/base/address/hosts.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { type BootConfig, isInNetwork, parseWordPrefix, subnetsOf, type WordPrefix } from './settings.ts'

/** Age at which the links are looked up again, in µs: DHCP or a new node file may change them. */
const CACHE_US = 1_000_000

interface DescribedLink {
  readonly name: string
  readonly index: number
  readonly mtu: number
  readonly loopback: boolean
  readonly addresses: readonly string[]
}

export interface ServedLink extends DescribedLink {
  /** Its IPv4 addresses. */
  readonly own: readonly WordPrefix[]
}

const parsePrefixes = (texts: readonly string[]): WordPrefix[] =>
  texts.flatMap(text => parseWordPrefix(text) ?? [])

export class ServedLinks {
  readonly names: readonly string[]
  private readonly context: ServiceContext
  private readonly networks: readonly WordPrefix[]
  private cached: readonly ServedLink[] = []
  private cachedAtUs = Number.NEGATIVE_INFINITY

  /** @throws StackError `ERR_BAD_CONFIG` if it is not clear which links are meant */
  constructor(config: BootConfig, context: ServiceContext) {
    const subnets = parsePrefixes(subnetsOf(config).map(({ subnet }) => subnet))
    this.context = context
    this.networks = [...subnets, ...parsePrefixes(config.networks)]
    const all = this.describe()
    // No machine can ask on a lab's internal link.
    const outer = all.length === 1 ? all : all.filter(({ name }) => name !== SELF_LINK)
    const fits = (link: ServedLink): boolean =>
      (outer.length === 1 && link === outer[0]) ||
      link.own.some(({ address }) => subnets.some(one => isInNetwork(one, address)))
    this.names = config.links.length > 0 ? config.links : all.filter(fits).map(({ name }) => name)
    const unknown = this.names.find(name => !all.some(link => link.name === name))
    if (this.names.length > 0 && unknown === undefined) return
    const fault =
      unknown === undefined ? 'it is not clear on which link to answer' : `there is no link ${unknown}`
    throw new StackError('ERR_BAD_CONFIG', `services.boot: ${fault}`, {
      hint:
        all.length === 0
          ? 'give the node a link'
          : `list some of these under "links": ${outer.map(({ name }) => name).join(', ')}`,
    })
  }

  private describe(): ServedLink[] {
    const { interfaces } = this.context.network.describe() as { interfaces: readonly DescribedLink[] }
    return interfaces
      .filter(({ loopback }) => !loopback)
      .map(link => ({ ...link, own: parsePrefixes(link.addresses) }))
  }

  /** The served links that have an address. */
  get all(): readonly ServedLink[] {
    const nowUs = this.context.host.runtime.clock.now()
    if (nowUs - this.cachedAtUs < CACHE_US) return this.cached
    this.cachedAtUs = nowUs
    this.cached = this.describe().filter(({ name, own }) => this.names.includes(name) && own.length > 0)
    return this.cached
  }

  withIndex(index: number): ServedLink | undefined {
    return this.all.find(link => link.index === index)
  }

  /** Returns true if the service answers a client or relay at this address. */
  admits(remote: number): boolean {
    return [...this.networks, ...this.all.flatMap(({ own }) => own)].some(one => isInNetwork(one, remote))
  }

  has(local: number): boolean {
    return this.all.some(({ own }) => own.some(({ address }) => address === local))
  }
}
