/** Default port of a node's store. */
export const STORE_PORT = 7_379
