/** The server of a centre: it checks callers, and passes their calls to the current term. */

import { RpcServer } from '../../../../distributed/rpc/server/server.ts'
import type { Awaitable, RpcContext } from '../../../../distributed/rpc/stub-types.ts'
import type { ClusterServiceContext } from '../../../../distributed/serving/cluster-service.ts'
import type { StoreClient } from '../../../../distributed/store/client/client.ts'
import { readPublicKey } from '../../../../distributed/trust/signatures/signed-files.ts'
import type { TlsTrust } from '../../../../distributed/trust/tls/enable.ts'
import type { RunningService } from '../../../../node/services/declaration.ts'
import { type KernelBinding, kernelAddressOf, stackAddressOf } from '../../../../node/services/options.ts'
import { splitHostPort } from '../../../../stack/base/address/hosts.ts'
import { BoundedMap } from '../../../../stack/base/bounded-map.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { isTooOld, PeerTooOldError } from '../../../../stack/base/too-old.ts'
import { CallerGate, type Callers } from '../../../../stack/socket/caller-gate.ts'
import type { SocketHost } from '../../../../stack/socket/host.ts'
import { type AuditAsker, networkRequester, recordedRequesters } from '../../../../stack/transport/audit.ts'
import { trustOf } from '../../../../stack/transport/trust.ts'
import { store as ownStore } from '../../../store/service/store/declaration.ts'
import {
  CENTRE,
  CentreOutcome,
  type CentreReply,
  type CommandCall,
  centreV1Service,
  commandsV1Service,
} from '../protocol/centre-types.ts'
import type { Report } from '../protocol/messages.ts'
import { parseJson, parseReport } from '../protocol/parse.ts'
import { jsonReply, refusedReply } from '../protocol/replies.ts'
import { COMMANDS_RULE, NODES_RULE } from '../protocol/settings.ts'
import { CentreElection } from './election.ts'
import { CentreTerm, type TermContext, type TermLimits } from './term.ts'

/** Connections beside those of the nodes. */
const SPARE_CONNECTIONS = 1_024
/** Calls of one connection at a time. A balancer puts many nodes on one. */
const CALLS_PER_CONNECTION = 1_024
/** Time for the last replies of a centre that closes, in ms. */
const CLOSE_MS = 1_000

export interface CentreOptions extends TermLimits, KernelBinding {
  readonly port: number
  readonly leaseMs: number
  readonly from?: Callers | undefined
  readonly power?: boolean | undefined
  readonly trusted?: readonly string[] | undefined
}

async function externalHost(options: CentreOptions, context: ClusterServiceContext): Promise<SocketHost> {
  if (kernelAddressOf(options) === null) return context.host
  const [host, trust] = [await context.machineSockets(), trustOf(context.host.runtime) as TlsTrust | null]
  if (trust !== null)
    (await import('../../../../distributed/trust/tls/enable.ts')).enableTrust(host.runtime, trust.credentials)
  return host
}

export class Centre implements RunningService {
  private readonly totals = {
    reports: 0,
    assignments: 0,
    'package-bytes': 0,
    commands: 0,
    refused: 0,
    terms: 0,
  }
  private readonly context: ClusterServiceContext
  /** The versions of the nodes that were refused as too old, by name. */
  private readonly oldNodes: BoundedMap<string, string>
  private readonly server: RpcServer
  private readonly succession: CentreElection
  /** Null without `trust`. */
  private signedRequester: ((call: CommandCall, caller: AuditAsker) => AuditAsker | null) | null = null

  static async start(options: CentreOptions, context: ClusterServiceContext): Promise<Centre> {
    const own = context.cluster ? null : context.find(ownStore)
    const store = await context.store(
      own === null ? undefined : { store: ['127.0.0.1'], port: own.options.port },
    )
    const keys = (options.trusted ?? context.packageKeys ?? []).map(key =>
      readPublicKey(key, context.path('.')),
    )
    const runsPower = options.power ?? !context.signedCode
    let opened: Promise<SocketHost> | undefined
    const outside = (): Promise<SocketHost> =>
      (opened ??= externalHost(options, context).catch(error => {
        opened = undefined
        throw error
      }))
    const centre = new Centre(
      options,
      { ...context, keys, runsPower, outside, ...(await context.loadFileCheck()) },
      store,
    )
    try {
      if (centre.hasTrust)
        centre.signedRequester = (await import('./signed-requesters.ts')).signedRequesters(
          context.host.runtime,
        )
      await centre.listen(options.port, stackAddressOf(options))
    } catch (error) {
      await centre.close()
      throw error
    }
    return centre
  }

  private constructor(options: CentreOptions, context: TermContext, store: StoreClient) {
    const { host, name } = context
    this.context = context
    const address = (): string => {
      const kernel = kernelAddressOf(options)
      if (kernel === '0.0.0.0' || kernel === '::') return ''
      return options.address ?? context.address() ?? kernel ?? ''
    }
    this.oldNodes = new BoundedMap(options.maxNodes)
    this.succession = new CentreElection({
      runtime: host.runtime,
      store,
      leaseMs: options.leaseMs,
      activeCentre: () => ({ node: name, address: address(), port: options.port }),
      makeTerm: leased => {
        this.totals.terms++
        return new CentreTerm(context, leased, options, this.totals)
      },
    })
    const centres = (context.centres ?? []).map(centre => splitHostPort(centre)[0] ?? centre)
    this.server = new RpcServer(host, {
      gate: new CallerGate(host, {
        noun: 'the centre',
        place: 'services.centre',
        from: options.from,
        members: () => centres,
      }),
      rule: program => (program === CENTRE ? NODES_RULE : COMMANDS_RULE),
      maxConnections: options.maxNodes + SPARE_CONNECTIONS,
      maxCallsPerConnection: CALLS_PER_CONNECTION,
      atMostOnce: { maxSessions: 0 },
    })
    const forNodes = centreV1Service({
      follow: async (text, call) => {
        await this.term?.table.afterChange()
        return this.serve(call, term => {
          const { store, ...report } = parseReport(text)
          const groups = this.groupsOf(call, report.name)
          if (isTooOld(report.version)) throw this.tooOld(report)
          if (store !== undefined && store !== `${term.storeId}`) return term.wrongStoreReply(store === '')
          return term.table.follow(report, groups, call)
        })
      },
      fetch: (chunk, call) =>
        this.serve(call, term => {
          this.groupsOf(call)
          return term.fetch(chunk, call)
        }),
    })
    const commandService = commandsV1Service({
      ask: (command, call) =>
        this.brokenReason() ?? this.serve(call, term => this.run(term, command, call, false)),
      change: (command, call) => this.serve(call, term => this.run(term, command, call, true)),
    })
    // Separate queues, so that users get an answer while all nodes call at once.
    this.server.add(forNodes, { concurrency: options.maxNodes + SPARE_CONNECTIONS }).add(commandService, {})
  }

  listen(port: number, address = '::'): Promise<unknown> {
    return this.server.listen({ port, address, transports: ['tcp'] })
  }

  get counters(): Readonly<Record<string, number>> {
    return this.totals
  }

  health(): string | null {
    return this.succession.health()
  }

  /** Null on standby. */
  get term(): CentreTerm | null {
    return this.succession.term
  }

  private async serve(
    call: RpcContext,
    action: (term: CentreTerm) => Awaitable<CentreReply>,
  ): Promise<CentreReply> {
    const { succession } = this
    try {
      const term = succession.term ?? (await succession.waitForTerm())
      if (term === null) return { outcome: CentreOutcome.STANDBY, active: succession.active }
      return await action(term)
    } catch (error) {
      this.totals.refused++
      if (!(error instanceof StackError))
        this.context.warn('centre.failed', `a call of ${call.peer}: ${(error as Error).stack ?? error}`)
      return refusedReply(error)
    }
  }

  /** Logs the refusal once for each node, since the node keeps calling. */
  private tooOld({ name, version }: Report): PeerTooOldError {
    const error = new PeerTooOldError(`the node ${name}`, version)
    if (this.oldNodes.get(name) !== version)
      this.context.warn('centre.too-old', `${error.message}; ${error.hint}`)
    this.oldNodes.setNewest(name, version)
    return error
  }

  /** Only users get this reason. For a node, such a centre is a standby. */
  private brokenReason(): CentreReply | null {
    const { fault } = this.succession
    return fault && refusedReply(fault)
  }

  private get hasTrust(): boolean {
    return trustOf(this.context.host.runtime) !== null
  }

  /** @returns the groups of the calling node @throws StackError `ERR_ACCESS` unless the caller is that node */
  private groupsOf({ principal: { identity } }: RpcContext, name = identity?.name): readonly string[] {
    if (!this.hasTrust) return []
    if (identity?.kind === 'node' && identity.name === name) return identity.groups
    const caller =
      identity === undefined ? 'a caller without a certificate' : `the ${identity.kind} ${identity.name}`
    throw new StackError('ERR_ACCESS', `${caller} may not follow the centre as the node ${name}`, {
      hint: 'a node needs a certificate for its own name, and must reach the centre without a balancer that ends TLS',
    })
  }

  /** @throws StackError `ERR_ACCESS` for a caller who is neither a person nor a node, even if the rule admits it */
  private requesterOf({ principal: { identity }, peer }: RpcContext, user: string): AuditAsker {
    if (!this.hasTrust)
      return { by: /^[\w.@+-]+$/.test(user) ? `person:${user}` : peer.replace(/:\d+$/, ''), proof: 'address' }
    if (identity?.kind === 'person' || identity?.kind === 'node') return networkRequester(identity, peer)
    throw new StackError('ERR_ACCESS', 'a centre accepts commands only from people and nodes', {
      hint: 'get a ticket with "putnext login", and call the centre without a balancer that ends TLS',
    })
  }

  private async run(
    term: CentreTerm,
    given: CommandCall,
    call: RpcContext,
    isAudited: boolean,
  ): Promise<CentreReply> {
    const { name, user, request } = given
    const vouched = this.requesterOf(call, user)
    const command = term.command(name)
    if (command.changes && !isAudited) return { outcome: CentreOutcome.NEEDS_CHANGE }
    const requester = this.signedRequester?.(given, vouched) ?? recordedRequesters.get(given) ?? vouched
    this.totals.commands++
    return jsonReply(await command.run(parseJson(request, 'the request'), requester))
  }

  async close(): Promise<void> {
    await this.succession.close()
    await this.server.close({ graceMs: CLOSE_MS })
  }

  abandon(): void {
    this.succession.abandon()
  }

  release(): void {
    void this.server.close()
  }
}
