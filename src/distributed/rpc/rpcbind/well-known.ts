/** The well-known numbers of rpcbind itself. */

export const RPCBIND_PORT = 111
export const RPCBIND_PROGRAM = 100_000
