/** The program that holds the lab of a `startLab`. */
import './with-plugins.ts'
import { runKeeper } from '../lab/keeper/main.ts'
import { claimProcess } from '../stack/host/process/own-process.ts'

claimProcess()
process.exit(await runKeeper(process.argv.slice(2)))
