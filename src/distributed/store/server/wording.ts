/** How the messages and events of replication speak of a store. */
import type { StateWording } from '../replication/replicated-state.ts'

export const STORE_WORDING: StateWording = {
  noun: 'store',
  eventPrefix: 'store',
  configKey: 'services.store',
  initHint: folder => `to begin a new store there, run "putnext kv init ${folder}"`,
}
