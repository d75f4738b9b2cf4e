/**
 * Finds the address from which a member calls, if it has several links and the log names another. A caller cannot just
 * claim to be a member. So the member gets a random number at the address in the log, and calls back with it.
 */
import { BoundedMap } from '../../../stack/base/bounded-map.ts'
import { RpcClient, RpcError, type SocketHost } from '../../rpc/index.ts'
import { peerAddress } from '../../rpc/peer-address.ts'
import type { RpcService } from '../../rpc/stub-types.ts'
import { rpcProcedures, rpcService } from '../../rpc/stubs.ts'
import { type XdrCodec, xdr } from '../../rpc/xdr/index.ts'
import { RAFT_RULE } from '../protocol/port.ts'
import type { LeaderReply } from '../protocol/store-types.ts'
import { MEMBERS } from '../raft/raft-types.ts'
import { randomId } from './random-id.ts'

export const CALL_BACK = 0x20706e15

interface CallBackTicket {
  /** Comes first, since it takes the call past the gate. */
  readonly cluster: bigint
  readonly from: bigint
  readonly number: bigint
}
const ticketXdr: XdrCodec<CallBackTicket> = xdr.struct(() => ({
  cluster: xdr.hyper,
  from: xdr.hyper,
  number: xdr.hyper,
}))

const procedures = rpcProcedures(CALL_BACK, 1, {
  ask: [1, 'CALL_BACK_ASK', ticketXdr, xdr.void, 'idempotent'],
  answer: [2, 'CALL_BACK_ANSWER', ticketXdr, xdr.void, 'idempotent'],
})

const CALL_MS = 10_000
/** Least time between two questions to a member, in µs. */
const REQUEST_INTERVAL_US = 500_000

export interface CallBackOptions {
  /** Null while the log is closed. */
  own(): { readonly cluster: bigint; readonly self: bigint } | null
  endpointOf(member: bigint): LeaderReply | undefined
  /** Called with the address from which a member calls. */
  onVerified(member: bigint, address: string): void
}

export class CallBacks {
  private readonly host: SocketHost
  private readonly options: CallBackOptions
  /** The numbers of the open questions. */
  private readonly pending = new Map<bigint, bigint>()
  private readonly requestedAt = new BoundedMap<bigint, number>(2 * MEMBERS)
  private readonly replying = new Set<bigint>()

  constructor(host: SocketHost, options: CallBackOptions) {
    this.host = host
    this.options = options
  }

  /** Call it when the gate has refused a caller that claims to be this member. */
  async check(member: bigint, address: string): Promise<void> {
    const { clock, identity } = this.host.runtime
    const isTooSoon =
      clock.now() < (this.requestedAt.get(member) ?? Number.NEGATIVE_INFINITY) + REQUEST_INTERVAL_US
    if (isTooSoon || this.pending.has(member) || this.options.endpointOf(member) === undefined) return
    const number = randomId(identity)
    this.pending.set(member, number)
    this.requestedAt.setNewest(member, clock.now())
    try {
      await this.call(member, 'ask', number)
    } catch (error) {
      // A member that runs 0.7.0 cannot call back, and must keep its vote during an upgrade.
      if (error instanceof RpcError && error.status === 'PROG_UNAVAIL')
        this.options.onVerified(member, address)
    } finally {
      this.pending.delete(member)
    }
  }

  get service(): RpcService {
    return rpcService('CALL_BACK', CALL_BACK, 1, procedures, {
      ask: async ({ from, number }: CallBackTicket): Promise<void> => {
        if (this.replying.has(from)) return
        this.replying.add(from)
        await this.call(from, 'answer', number).catch(() => {})
        this.replying.delete(from)
      },
      answer: ({ from, number }: CallBackTicket, { peer }: { readonly peer: string }): void => {
        if (this.pending.get(from) === number) this.options.onVerified(from, peerAddress(peer))
      },
    })
  }

  private async call(member: bigint, name: keyof typeof procedures, number: bigint): Promise<void> {
    const [own, endpoint] = [this.options.own(), this.options.endpointOf(member)]
    if (own === null || endpoint === undefined) return
    const { address, port } = endpoint
    const client = await RpcClient.connect(this.host, {
      ...{ address, port, transport: 'tcp', lazy: true, persistent: false },
      ...{ timeoutMs: CALL_MS, serverRule: RAFT_RULE },
    })
    const ticket = { cluster: own.cluster, from: own.self, number }
    await client.call(procedures[name], ticket).finally(() => client.close())
  }
}
