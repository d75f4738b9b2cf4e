/** The store-to-store interface of a store on another node. */
import type { Awaitable } from '../../rpc/stub-types.ts'
import type {
  Decide,
  Outcome,
  OutcomeRequest,
  Prepare,
  SiteMessage,
  StorePlace,
} from '../protocol/store-types.ts'

/** If a method throws, the peer's answer is unknown. */
export interface StorePeer {
  /** @returns the reason for a no vote; empty for yes */
  prepare(argument: Prepare): Awaitable<string>
  check(argument: Prepare): Awaitable<string>
  decide(argument: Decide): Awaitable<string>
  outcome(argument: OutcomeRequest): Awaitable<Outcome>
  /** @returns empty once the message is received and stored */
  site(argument: SiteMessage): Awaitable<string>
  status(): Awaitable<unknown>
}

export type PeerAt = (storeAddress: StorePlace) => Promise<StorePeer>
