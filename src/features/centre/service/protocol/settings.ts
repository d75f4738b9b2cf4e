/** The constants on which a centre, its nodes and its commands agree. */
export const CENTRE_PORT = 7_390

/** The rules of `trust.allow` for the callers of commands, and for the nodes that follow. */
export const COMMANDS_RULE = 'centre'
export const NODES_RULE = 'centre-nodes'

/** Longest time for which a centre holds a call, and so the longest time between two reports of a node, in ms. */
export const HOLD_MS = 10_000
/** Time that a call or its reply may need beyond that, in ms. Then the other side counts as absent. */
export const GRACE_MS = 5_000

/** Returns true for a valid name of a node. */
export const isNodeName = (text: string): boolean => /^[a-z0-9](?:[a-z0-9.-]{0,30}[a-z0-9])?$/.test(text)
