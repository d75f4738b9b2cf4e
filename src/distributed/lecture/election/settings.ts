/** Defaults for members whose files do not set them. All members of one election need the same values. */

export const ELECTION_PORT = 7_380
/** Time in ms to collect nominations in the first round. */
export const PATIENCE_MS = 1_000
