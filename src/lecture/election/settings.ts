/** What members do if their files say nothing else. Those of one election need the same. */

export const ELECTION_PORT = 7_380
/** Until nominations are judged, in the first round. */
export const PATIENCE_MS = 1_000
