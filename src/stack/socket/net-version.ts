/** Differences between versions of Node in the few parts of node:net that our classes replace. */

const isNode22 = Number.parseInt(process.versions.node, 10) >= 22

/** The callback of a pending write gets an error when the socket is destroyed, instead of success. */
export const reportsCanceledWrites = isNode22

/** `maxConnections` of 0 admits no connections, instead of all. */
export const zeroAdmitsNone = isNode22
