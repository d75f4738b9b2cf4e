/** The store that a command uses: the first one that answers, or a successor once no member of it does. */
import { setTimeout as delay } from 'node:timers/promises'
import type { RpcCaller } from '../../../../distributed/rpc/stub-types.ts'
import {
  ABSENT_MS,
  kindOf,
  type MemberAddress,
  OtherStore,
  usedAfterMove,
} from '../../../../distributed/store/client/identity.ts'
import { StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import { StoreV1Client } from '../../../../distributed/store/protocol/store-types.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import type { NodeService } from './node-calls.ts'

/** Time for which another store that is empty counts as a temporary failure, in ms. */
const UNLOADED_MS = 30_000
/** Pause between two searches while members may yet return, in ms. */
const RETRY_MS = 250

/** A call was not sent, because another store has the address. */
export class Misdirected extends StackError {
  readonly cluster: bigint

  constructor(cluster: bigint) {
    super('ERR_BUSY', 'another store answers there')
    this.cluster = cluster
  }
}

export class PinnedStore {
  /** The members, as the last connection reported them. */
  private members: readonly MemberAddress[] = []
  /** Ids of the stores that the command has used, the present one first. */
  private used: readonly bigint[] = []
  private unloadedAt: number | null = null

  /** Whether a store has answered. */
  get isKnown(): boolean {
    return this.used.length > 0
  }

  /** Whether the store has listed its members, and none has this address. */
  lacks({ address, port }: MemberAddress): boolean {
    return this.members.length > 0 && !this.members.some(one => one.address === address && one.port === port)
  }

  /** Returns `place` with the check that keeps calls from other stores. */
  withStoreCheck(endpoint: NodeService): NodeService {
    const own = this.used[0] ?? 0n
    const onFound: NonNullable<NodeService['store']>['onFound'] = found => {
      const cluster = BigInt(found.cluster)
      if (own !== 0n && cluster === 0n)
        throw found.members.length > 0
          ? new StoreRefusal('not-leader')
          : new StackError('ERR_BUSY', 'no store answers there')
      if (own !== 0n && cluster !== own) throw new Misdirected(cluster)
      if (this.used.length === 0 && cluster !== 0n) this.used = [cluster]
      if (cluster !== this.used[0]) return
      this.members = found.members
      this.unloadedAt = null
    }
    return { ...endpoint, store: { cluster: own, onFound } }
  }

  /**
   * Searches the given places and the members, after a call has met another store.
   * @returns a place of the own store, or else of a successor
   * @throws StoreRefusal `other-store`; StackError `ERR_BUSY` if a later search may succeed
   */
  async search(
    given: readonly NodeService[],
    at: (endpoint: NodeService) => RpcCaller,
  ): Promise<NodeService> {
    const end = performance.now() + ABSENT_MS
    for (;;) {
      const endpoint = await this.searchOnce(given, at, end)
      if (endpoint !== null) return endpoint
      await delay(RETRY_MS)
    }
  }

  /** @returns null if a successor answers, but members may return at other addresses until `end` */
  private async searchOnce(
    given: readonly NodeService[],
    at: (endpoint: NodeService) => RpcCaller,
    end: number,
  ): Promise<NodeService | null> {
    const endpoints = [...given, ...this.members.map(member => ({ ...given[0]!, ...member }))]
    const [own] = this.used
    const errors: unknown[] = []
    try {
      return await Promise.any(
        endpoints.map(endpoint =>
          new StoreV1Client(at(this.withStoreCheck(endpoint))).leader().then(() => endpoint),
        ),
      )
    } catch (error) {
      errors.push(...(error as AggregateError).errors)
    }
    // A node that has no leader, or denies the call, may be a member.
    const ofMember = errors.find(
      error => error instanceof StoreRefusal || (error instanceof StackError && error.code === 'ERR_ACCESS'),
    )
    if (ofMember !== undefined) throw ofMember
    const otherStores = await Promise.all(
      endpoints.flatMap((endpoint, index) => {
        const error = errors[index]
        if (!(error instanceof Misdirected)) return []
        const { cluster } = error
        const api = new StoreV1Client(at({ ...endpoint, store: { cluster, onFound() {} } }))
        return [kindOf(api, this.used).then(kind => ({ place: endpoint, cluster, kind }))]
      }),
    )
    const successor = otherStores.find(({ kind }) => kind === 'successor')
    if (successor !== undefined) {
      const isEverywhere =
        otherStores.filter(({ cluster }) => cluster === successor.cluster).length === endpoints.length
      if (!isEverywhere && performance.now() < end) return null
      if (this.used[0] === own) this.used = usedAfterMove(this.used, successor.cluster)
      return successor.place
    }
    if (otherStores.length === 0) throw errors[0]
    const [{ place: serviceAddress, cluster }] = otherStores as [(typeof otherStores)[0]]
    if (otherStores.some(({ kind }) => kind === 'loading'))
      throw new StackError('ERR_BUSY', 'another store answers there, which is being loaded from a backup')
    this.unloadedAt ??= performance.now()
    if (
      otherStores.some(({ kind }) => kind === 'unloaded') &&
      performance.now() < this.unloadedAt + UNLOADED_MS
    )
      throw new StackError('ERR_BUSY', 'another store answers there, which may yet be restored from a backup')
    throw new OtherStore(
      own!,
      {
        endpoint: { address: serviceAddress.address ?? serviceAddress.node!, port: serviceAddress.port },
        cluster,
      },
      false,
    )
  }
}
