/** A node's connection to the active one of its centres. */

import { withoutSecrets } from '../../../../node/services/option-effects.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { splitHostPort } from '../../../../stack/base/hosts.ts'
import type { SocketHost } from '../../../../stack/socket/host.ts'
import { RpcClient } from '../../../rpc/client.ts'
import type { RpcProcedure } from '../../../rpc/stub-types.ts'
import { CentreOutcome, type CentreReply, centreV1Procedures } from '../protocol/centre-types.ts'
import type { Assignment, CentreLink, NodeFile, Release, Report } from '../protocol/messages.ts'
import { parseAssignment } from '../protocol/parse.ts'
import { bodyOfReply } from '../protocol/replies.ts'
import { CENTRE_PORT, GRACE_MS, HOLD_MS, NODES_RULE } from '../protocol/settings.ts'

/** Longest time for a piece of a package, in ms. It may wait in the centre's queue, and cross a slow link. */
const PIECE_MS = 60_000
/** Most centres that one call tries, with those that standby centres name. */
const ATTEMPTS_MAX = 32

interface Place {
  readonly address: string
  readonly port: number
}

/** An IPv6 address needs brackets to carry a port. */
function placeOf(text: string): Place {
  const [address = text, port = CENTRE_PORT] = splitHostPort(text)
  return { address, port: Number(port) }
}

const isSame = (a: Place, b: Place): boolean => a.address === b.address && a.port === b.port

/** Secrets must not leave the node. The centre checks the file, so the text in their place must be valid for each. */
const withheld = (secret: string): string =>
  secret.includes('-----') ? '(withheld)' : 'withheld-by-the-node'

/**
 * Opens no connection before the first call.
 * @param addresses - each `ADDRESS` or `NAME`, with `:PORT` if it is not the default
 */
export const openCentreLink = (host: SocketHost, addresses: readonly string[]): CentreLink =>
  new RemoteCentre(host, addresses.map(placeOf))

class RemoteCentre implements CentreLink {
  private readonly host: SocketHost
  /** A centre that fails goes to the end. */
  private places: readonly Place[]
  private current: { readonly place: Place; readonly client: Promise<RpcClient> } | null = null
  private own: NodeFile = {}
  /** The own file that the current centre has accepted. */
  private sentOwn: NodeFile | null = null
  private isClosed = false

  constructor(host: SocketHost, places: readonly Place[]) {
    this.host = host
    this.places = places
  }

  async follow(report: Report, signal: AbortSignal): Promise<Assignment | null> {
    const own = (this.own = report.own ?? this.own)
    const text = (): string =>
      JSON.stringify({ ...report, own: own === this.sentOwn ? undefined : withoutSecrets(own, [], withheld) })
    const send = (): Promise<CentreReply> =>
      this.call(centreV1Procedures.follow, text, signal, HOLD_MS + GRACE_MS)
    let reply = await send()
    if (reply.outcome === CentreOutcome.NEEDS_OWN) {
      this.sentOwn = null
      reply = await send()
    }
    const body = bodyOfReply(reply)
    this.sentOwn = own
    return body.length === 0 ? null : parseAssignment(body.toString())
  }

  async fetch({ name, digest, bytes }: Release, signal: AbortSignal): Promise<Uint8Array> {
    const pieces: Uint8Array[] = []
    for (let offset = 0; offset < bytes; ) {
      const reply = await this.call(
        centreV1Procedures.fetch,
        () => ({ digest, offset, bytes }),
        signal,
        PIECE_MS,
      )
      if (reply.outcome === CentreOutcome.QUEUED) continue
      const piece = bodyOfReply(reply)
      offset += piece.length
      if (piece.length === 0 || offset > bytes)
        throw new StackError('ERR_DAMAGED', `the centre's copy of ${name} does not have ${bytes} bytes`)
      pieces.push(piece)
    }
    return Buffer.concat(pieces)
  }

  close(): void {
    this.isClosed = true
    this.disconnect()
  }

  /** Tries each centre once, and the one that a standby names. */
  private async call<A>(
    procedure: RpcProcedure<A, CentreReply>,
    argument: () => A,
    signal: AbortSignal,
    timeoutMs: number,
  ): Promise<CentreReply> {
    const tried: Place[] = []
    const failures: StackError[] = []
    let named = this.current?.place ?? null
    while (tried.length < ATTEMPTS_MAX) {
      if (this.isClosed) throw new StackError('ERR_STREAM_CLOSED', 'the link to the centre is closed')
      const place = [named ?? [], this.places].flat().find(one => !tried.some(old => isSame(old, one)))
      if (place === undefined) break
      tried.push(place)
      const at = `${place.address} port ${place.port}`
      const client = this.connect(place)
      try {
        const reply = await (await client).call(procedure, argument(), { signal, timeoutMs })
        if (reply.outcome !== CentreOutcome.STANDBY) return reply
        named = reply.active?.address ? reply.active : null
        failures.push(new StackError('ERR_BUSY', `${at} is on standby`))
      } catch (error) {
        signal.throwIfAborted()
        if (!(error instanceof StackError) || error.code === 'ERR_BAD_ARGUMENT') throw error
        const reason = error.message.replace(`${procedure.name}: `, '')
        failures.push(new StackError(error.code, `${at}: ${reason}`, { cause: error }))
      }
      // A call beside this one may have found the next centre already.
      if (this.current?.client === client) this.disconnect()
      else named = this.current?.place ?? named
      this.places = this.places.toSorted((a, b) => Number(isSame(a, place)) - Number(isSame(b, place)))
    }
    throw noCentre(failures)
  }

  private connect(place: Place): Promise<RpcClient> {
    if (this.current !== null && isSame(this.current.place, place)) return this.current.client
    this.disconnect()
    const client = RpcClient.connect(this.host, {
      address: place.address,
      port: place.port,
      transport: 'tcp',
      serverRule: NODES_RULE,
      lazy: true,
      persistent: false,
      timeoutMs: GRACE_MS,
    })
    this.current = { place, client }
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

function noCentre(failures: readonly StackError[]): StackError {
  const denied = failures.find(({ code }) => code === 'ERR_ACCESS')
  return new StackError(
    (denied ?? failures[0])?.code ?? 'ERR_NOT_FOUND',
    `no centre answers: ${failures.map(({ message }) => message).join('; ')}`,
    { hint: (denied?.cause as StackError | undefined)?.hint ?? 'check the key "centre" of the node file' },
  )
}
