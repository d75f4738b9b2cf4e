/** Default port of a node's store. */
export const STORE_PORT = 7_379

/** The rule under `trust.allow` for the members of a replicated store. A store's server is a node, or is named there. */
export const RAFT_RULE = 'raft'

/** The rule that names the callers who may use a centre's keys. */
export const CENTRE_KEYS_RULE = 'centre-keys'
