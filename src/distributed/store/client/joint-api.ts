/** The calls for transactions over several stores, of a client that knows the members of its store. */
import type { JointCommit, Outcome, StorePlace } from '../protocol/store-types.ts'

export interface JointApi {
  readonly cluster: bigint
  /** The store's members, the leader first. */
  readonly places: readonly Pick<StorePlace, 'address' | 'port'>[]
  /** Sends the addresses of stores, unless this client has just done so. */
  introduce(places: readonly StorePlace[]): Promise<unknown>
  /**
   * @param places - the members of all stores in the transaction
   * @param others - the clients of the other stores
   * @returns why it was not committed; empty if it was; null if it was not sent, since it has too many stores to
   * be recorded with an id
   */
  commit(
    commit: JointCommit,
    places: readonly StorePlace[],
    others: readonly JointApi[],
  ): Promise<string | null>
  /** Asks once whether this store has received a decision. It never rejects. */
  queryDecision(id: Uint8Array): Promise<Outcome>
}
