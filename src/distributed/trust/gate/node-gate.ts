/** Finds the service that a port belongs to, and applies its rule to everything that opens the port. */
import { StackError } from '../../../stack/base/errors.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import type {
  BacklogSource,
  Gate,
  PeerIdentity,
  SealedBacklog,
  Trust,
} from '../../../stack/transport/trust.ts'
import { AdmittedConnections } from './admitted.ts'
import { Handshakes } from './handshakes.ts'

/** A port needs some application protocol, or it could not recognize a balancer: see `FORWARDED_PROTOCOL`. */
const DEFAULT_PROTOCOLS = ['http/1.1', 'h2']

/** A service, as far as the gate is concerned. */
export interface GatedService {
  readonly name: string
  readonly ports: readonly { readonly protocol: 'tcp' | 'udp'; readonly port: number }[]
  /** Application protocols (ALPN). */
  readonly protocols?: readonly string[] | undefined
  /** Whether the service checks its rule for each call, so that refused callers learn the reason. */
  readonly checksCalls?: boolean | undefined
  /** Whether the service seals its connections itself. */
  readonly hasOwnTls?: boolean | undefined
  /** Whether the service is a user's code, which may open ports that no declaration names. */
  readonly isUsers?: boolean | undefined
}

export class NodeGate implements Gate {
  private readonly runtime: Runtime
  private readonly trust: Trust
  /** Open listeners keep the owners that they had when they were opened. */
  services: readonly GatedService[]
  private readonly admitted: AdmittedConnections

  constructor(runtime: Runtime, trust: Trust, services: readonly GatedService[] = []) {
    this.runtime = runtime
    this.trust = trust
    this.services = services
    this.admitted = new AdmittedConnections(runtime)
  }

  get counters(): Readonly<Record<string, number>> {
    return this.admitted.counters
  }

  /** An undeclared port may belong to any of the user's services, so its callers must satisfy the rules of all. */
  private ownersOf(service: string | undefined, protocol: 'tcp' | 'udp', port: number): GatedService[] {
    if (service !== undefined) {
      // A user's service may have the name of a built-in one. It must not get that one's exemptions.
      const named = this.services.filter(({ name }) => name === service)
      if (named.length === 1) return named
      return [{ name: service, ports: [], protocols: named[0]?.protocols }]
    }
    const declared = this.services.filter(({ ports }) =>
      ports.some(each => each.protocol === protocol && each.port === port),
    )
    return declared.length > 0 ? declared : this.services.filter(({ isUsers }) => isUsers === true)
  }

  private refusalOf(owners: readonly GatedService[], peer: PeerIdentity | null): StackError | null {
    for (const { name } of owners) {
      const refusal = this.trust.refusalOf(name, peer)
      if (refusal !== null) return refusal
    }
    return null
  }

  backlogFor(service: string | undefined, port: number, source: BacklogSource): SealedBacklog | null {
    const owners = this.ownersOf(service, 'tcp', port)
    if (owners.every(({ hasOwnTls }) => hasOwnTls === true)) return null
    const { protocols = DEFAULT_PROTOCOLS } = owners[0]!
    const checksCalls = owners.every(owner => owner.checksCalls === true)
    return new Handshakes(this.runtime, this.trust, source, this.admitted, {
      services: owners.map(({ name }) => name),
      protocols,
      checksCalls,
      refusalOf: peer => this.refusalOf(owners, peer),
    })
  }

  servicesAt(port: number): readonly string[] {
    const declared = this.services.filter(({ ports }) => ports.some(each => each.port === port))
    return (declared.length > 0 ? declared : this.ownersOf(undefined, 'tcp', port)).map(({ name }) => name)
  }

  checkDatagrams(service: string | undefined, port: number): void {
    const closed = this.ownersOf(service, 'udp', port).find(owner => this.refusalOf([owner], null) !== null)
    if (closed === undefined) return
    throw new StackError('ERR_ACCESS', `UDP port ${port} cannot have TLS, so "trust" keeps it closed`, {
      hint: `use TCP, or open it to all callers: trust: {allow: {${closed.name}: [anyone]}}`,
    })
  }
}
