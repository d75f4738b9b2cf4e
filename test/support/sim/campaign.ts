/** A script that runs campaigns, in which a test plants a mistake. */
import '../../../src/entry/with-plugins.ts'

export { runCampaign } from '../../../src/features/store/lab/campaign/run.ts'
