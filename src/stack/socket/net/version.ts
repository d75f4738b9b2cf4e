/** Differences between versions of Node in the few parts of node:net that our classes replace. */

const [major = 0, minor = 0] = process.versions.node.split('.').map(Number)
const isNode22 = major >= 22

/** The callback of a pending write gets an error when the socket is destroyed, instead of success. */
export const reportsCanceledWrites = isNode22

/** `maxConnections` of 0 admits no connections, instead of all. */
export const zeroAdmitsNone = isNode22

/** Datagram sockets have the option `reusePort`, and one release later their block lists. */
export const knowsReusePort = major > 22 || (major === 22 && minor >= 12)
export const knowsBlockLists = major > 22 || (major === 22 && minor >= 13)

/** Node's HTTP agent has `net.connect` itself as its `createConnection`, as it did before it knew proxies. */
export const agentHoldsConnect = !(
  major > 24 ||
  (major === 24 && minor >= 5) ||
  (major === 22 && minor >= 21)
)
