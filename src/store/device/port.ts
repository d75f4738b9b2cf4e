/** Where a witness listens, if its file says nothing else. */
export const WITNESS_PORT = 7_382
