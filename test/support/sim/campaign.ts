/** A script that runs campaigns, in which a test plants a mistake. */

export { FEATURES } from '../../../src/entry/features.ts'
export { runCampaign } from '../../../src/features/store/lab/campaign/run.ts'
