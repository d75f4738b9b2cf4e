/** One script with both runs of a replay, so that a planted mistake is in both. */

export { FEATURES } from '../../../src/entry/features.ts'
export { replayWatched } from '../../../src/features/store/cli/sim/replay-timeline.ts'
export { runCampaign } from './campaign.ts'
