/** Defaults for members whose files do not set them. All members of one election need the same values. */
import type { MEMBERS } from './election-types.ts'

export const ELECTION_PORT = 7_380
/** Time in ms to collect nominations in the first round. */
export const NOMINATION_MS = 1_000
/** As in election.x, for the declaration, which loads no stubs. */
export const MEMBERS_MAX: typeof MEMBERS = 30
