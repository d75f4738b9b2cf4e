/** The options that a replicated store and a replicated state machine share. */
import * as v from 'valibot'
import { size, wholeNumber } from '../../../../node/services/options.ts'

/**
 * Range of the election timeout, in ms. Below it, members mistake a busy machine for a dead one; above it, a dead
 * machine would go unnoticed.
 */
const ELECTION_MS_MIN = 10
const ELECTION_MS_MAX = 60_000
const ELECTION = `must be a whole number of milliseconds, ${ELECTION_MS_MIN} to ${ELECTION_MS_MAX}`

export const electionMsOption = v.pipe(
  v.optional(wholeNumber(ELECTION_MS_MIN, ELECTION_MS_MAX, ELECTION)),
  v.description(
    `Election timeout in milliseconds, ${ELECTION_MS_MIN} to ${ELECTION_MS_MAX} (500). Members ` +
      "wait up to twice this time for a silent leader. They wait less if the leader's guard " +
      '(watchdog) or a router refuses their connections. Raise the timeout for slow machines or ' +
      'links',
  ),
)

export const snapshotBytesOption = (text: string) =>
  v.pipe(v.optional(size(1_024, 2 ** 40)), v.description(text))
