/** One script with both runs of a replay, so that a planted mistake is in both. */
export { runCampaign } from '../../../src/sim/campaign/run.ts'
export { replayWatched } from '../../../src/view/replay-timeline.ts'
