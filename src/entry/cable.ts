/** The program of a lab's cable process. Its arguments are the lab and the state directory. */
import { runCable } from '../lab/cable/main.ts'
import { claimProcess, reportStalls } from '../stack/host/process/own-process.ts'
import { FEATURES } from './features.ts'

claimProcess()
reportStalls()
await runCable(FEATURES, process.argv[2]!, process.argv[3]!)
