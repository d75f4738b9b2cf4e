/** The program that holds the lab of a `startLab`. */
import { runKeeper } from '../lab/keeper/main.ts'
import { claimProcess } from '../stack/host/process/own-process.ts'
import { FEATURES } from './features.ts'

claimProcess()
process.exit(await runKeeper(FEATURES, process.argv.slice(2)))
