/** The program that holds the lab of a `startLab`. */
import { runOwner } from '../lab/owner/main.ts'
import { claimProcess } from '../stack/host/process/own-process.ts'
import { FEATURES } from './features.ts'

claimProcess()
process.exit(await runOwner(FEATURES, process.argv.slice(2)))
