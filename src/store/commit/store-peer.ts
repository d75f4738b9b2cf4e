/** A store on another node, as stores speak to each other. */
import type { Awaitable } from '../../rpc/stub-types.ts'
import type {
  Decide,
  Outcome,
  OutcomeRequest,
  Prepare,
  SiteMessage,
  StorePlace,
} from '../protocol/store-types.ts'

/** An error means that its answer is not known. */
export interface StorePeer {
  /** @returns why not; empty for yes */
  prepare(argument: Prepare): Awaitable<string>
  check(argument: Prepare): Awaitable<string>
  decide(argument: Decide): Awaitable<string>
  outcome(argument: OutcomeRequest): Awaitable<Outcome>
  /** @returns empty once the message is received and stored */
  site(argument: SiteMessage): Awaitable<string>
  status(): Awaitable<unknown>
}

export type PeerAt = (place: StorePlace) => Promise<StorePeer>
