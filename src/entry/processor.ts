/** The program of a further processor's thread. */
import { runProcessor } from '../node/process/thread.ts'
import { FEATURES } from './features.ts'

runProcessor(FEATURES)
