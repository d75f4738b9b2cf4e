/** A node's connection to the active one of its centres. */

import { RpcClient } from '../../../../distributed/rpc/client/client.ts'
import { RpcError } from '../../../../distributed/rpc/outcome.ts'
import type { RpcProcedure } from '../../../../distributed/rpc/stub-types.ts'
import { UsedStores } from '../../../../distributed/store/client/used-stores.ts'
import type { Features } from '../../../../node/features.ts'
import { withoutSecrets } from '../../../../node/services/option-effects.ts'
import { splitHostPort } from '../../../../stack/base/address/hosts.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import type { SocketHost } from '../../../../stack/socket/host.ts'
import { CentreOutcome, type CentreReply, centreV1Procedures } from '../protocol/centre-types.ts'
import type { Assignment, CentreLink, NodeFile, Release, Report } from '../protocol/messages.ts'
import { parseAssignment } from '../protocol/parse.ts'
import { bodyOfReply } from '../protocol/replies.ts'
import { CENTRE_PORT, GRACE_MS, HOLD_MS, NODES_RULE } from '../protocol/settings.ts'

/** Longest time for a chunk of a package, in ms. It may wait in the centre's queue, and cross a slow link. */
const CHUNK_TIMEOUT_MS = 60_000
/** Most centres that one call tries, with those that standby centres name. */
const ATTEMPTS_MAX = 32

interface Endpoint {
  readonly address: string
  readonly port: number
}

/** An IPv6 address needs brackets to carry a port. */
function parseEndpoint(text: string): Endpoint {
  const [address = text, port = CENTRE_PORT] = splitHostPort(text)
  return { address, port: Number(port) }
}

const isSame = (a: Endpoint, b: Endpoint): boolean => a.address === b.address && a.port === b.port

/** Secrets must not leave the node. The centre checks the file, so the text in their place must be valid for each. */
const redact = (secret: string): string => (secret.includes('-----') ? '(withheld)' : 'withheld-by-the-node')

/**
 * Opens no connection before the first call.
 * @param addresses - each `ADDRESS` or `NAME`, with `:PORT` if it is not the default
 * @param stores - shared by the links of one node, so that all of them accept the same centres
 */
export const openCentreLink = (
  features: Features,
  host: SocketHost,
  addresses: readonly string[],
  stores: UsedStores = new UsedStores(),
): CentreLink => new RemoteCentre(features, host, addresses.map(parseEndpoint), stores)

class RemoteCentre implements CentreLink {
  private readonly features: Features
  private readonly host: SocketHost
  private readonly stores: UsedStores
  /** A centre that fails goes to the end. */
  private endpoints: readonly Endpoint[]
  private current: { readonly endpoint: Endpoint; readonly client: Promise<RpcClient> } | null = null
  private own: NodeFile = {}
  /** The own file that the current centre has accepted. */
  private sentOwn: NodeFile | null = null
  private isClosed = false

  constructor(features: Features, host: SocketHost, endpoints: readonly Endpoint[], stores: UsedStores) {
    this.features = features
    this.stores = stores
    this.host = host
    this.endpoints = endpoints
  }

  async follow(report: Report, signal: AbortSignal): Promise<Assignment | null> {
    const own = (this.own = report.own ?? this.own)
    const text = (): string =>
      JSON.stringify({
        ...report,
        store: `${this.stores.current ?? ''}`,
        own: own === this.sentOwn ? undefined : withoutSecrets(this.features, own, [], redact),
      })
    const send = (): Promise<CentreReply> =>
      this.call(centreV1Procedures.follow, text, signal, HOLD_MS + GRACE_MS)
    let reply = await send()
    if (reply.outcome === CentreOutcome.NEEDS_NODE_FILE) {
      this.sentOwn = null
      reply = await send()
    }
    const body = bodyOfReply(reply)
    this.sentOwn = own
    return body.length === 0 ? null : parseAssignment(body.toString())
  }

  async fetch({ name, digest, bytes }: Release, signal: AbortSignal): Promise<Uint8Array> {
    const chunks: Uint8Array[] = []
    for (let offset = 0; offset < bytes;) {
      const reply = await this.call(
        centreV1Procedures.fetch,
        () => ({ digest, offset, bytes }),
        signal,
        CHUNK_TIMEOUT_MS,
      )
      if (reply.outcome === CentreOutcome.QUEUED) continue
      const chunk = bodyOfReply(reply)
      offset += chunk.length
      if (chunk.length === 0 || offset > bytes)
        throw new StackError('ERR_DAMAGED', `the centre's copy of ${name} does not have ${bytes} bytes`)
      chunks.push(chunk)
    }
    return Buffer.concat(chunks)
  }

  close(): void {
    this.isClosed = true
    this.disconnect()
  }

  /** Tries each centre once, and the one that a standby names. A centre of a restored store is the last resort. */
  private async call<A>(
    procedure: RpcProcedure<A, CentreReply>,
    argument: () => A,
    signal: AbortSignal,
    timeoutMs: number,
    mayMove = true,
  ): Promise<CentreReply> {
    const tried: Endpoint[] = []
    const failures: StackError[] = []
    let named = this.current?.endpoint ?? null
    let successor: bigint | null = null
    while (tried.length < ATTEMPTS_MAX) {
      if (this.isClosed) throw new StackError('ERR_STREAM_CLOSED', 'the link to the centre is closed')
      const endpoint = [named ?? [], this.endpoints].flat().find(one => !tried.some(old => isSame(old, one)))
      if (endpoint === undefined) break
      tried.push(endpoint)
      const at = `${endpoint.address} port ${endpoint.port}`
      const client = this.connect(endpoint)
      try {
        const send = async () => (await client).call(procedure, argument(), { signal, timeoutMs })
        const isFirst = this.stores.current === null
        let reply = await send()
        if (isFirst && reply.outcome === CentreOutcome.OTHER_STORE) {
          if (this.stores.current === null) this.stores.use(reply.store.id)
          reply = await send()
        }
        if (reply.outcome === CentreOutcome.OTHER_STORE) {
          const { id, predecessors, isBlank } = reply.store
          // A blank centre has lost its store without a backup. The node refuses its empty assignment.
          if (isBlank || this.stores.isSucceededBy([id, ...predecessors])) successor = id
          failures.push(wrongCentreError(at, this.stores.current!, id))
        } else if (reply.outcome === CentreOutcome.STANDBY) {
          named = reply.active?.address ? reply.active : null
          failures.push(new StackError('ERR_BUSY', `${at} is on standby`))
        } else return reply
      } catch (error) {
        signal.throwIfAborted()
        if (!(error instanceof StackError) || error.code === 'ERR_BAD_ARGUMENT') throw error
        const reason = error instanceof RpcError ? error.why() : error.message
        failures.push(new StackError(error.code, `${at}: ${reason}`, { cause: error }))
      }
      // A call beside this one may have found the next centre already.
      if (this.current?.client === client) this.disconnect()
      else named = this.current?.endpoint ?? named
      this.endpoints = this.endpoints.toSorted(
        (a, b) => Number(isSame(a, endpoint)) - Number(isSame(b, endpoint)),
      )
    }
    if (successor === null || !mayMove) throw noCentreError(failures)
    this.stores.use(successor)
    return this.call(procedure, argument, signal, timeoutMs, false)
  }

  private connect(endpoint: Endpoint): Promise<RpcClient> {
    if (this.current !== null && isSame(this.current.endpoint, endpoint)) return this.current.client
    this.disconnect()
    const client = RpcClient.connect(this.host, {
      address: endpoint.address,
      port: endpoint.port,
      transport: 'tcp',
      serverRule: NODES_RULE,
      lazy: true,
      persistent: false,
      timeoutMs: GRACE_MS,
    })
    this.current = { endpoint, client }
    return client
  }

  private disconnect(): void {
    this.current?.client.then(
      client => client.close(),
      () => {},
    )
    this.current = null
    this.sentOwn = null
  }
}

const wrongCentreError = (at: string, own: bigint, found: bigint): StackError =>
  new StackError(
    'ERR_NOT_FOUND',
    `${at} is the centre of store ${found}, not of ${own}. To follow it, restart this node, or run "putnext kv id NODE --succeeds ${own}" on that store`,
  )

function noCentreError(failures: readonly StackError[]): StackError {
  const denied = failures.find(({ code }) => code === 'ERR_ACCESS')
  return new StackError(
    (denied ?? failures[0])?.code ?? 'ERR_NOT_FOUND',
    `no centre answers: ${failures.map(({ message }) => message).join('; ')}`,
    { hint: (denied?.cause as StackError | undefined)?.hint ?? 'check the key "centre" of the node file' },
  )
}
