/** Default port of a witness. */
export const WITNESS_PORT = 7_382
