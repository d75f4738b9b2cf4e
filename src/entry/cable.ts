/** The program of a lab's cable process. Its arguments are the lab and the state directory. */
import './with-plugins.ts'
import { runCable } from '../lab/cable/main.ts'
import { claimProcess, reportStalls } from '../stack/host/process/own-process.ts'

claimProcess()
reportStalls()
await runCable(process.argv[2]!, process.argv[3]!)
