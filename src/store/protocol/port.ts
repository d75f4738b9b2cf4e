/** Where a node's store listens, if its file says nothing else. */
export const STORE_PORT = 7_379
