/** The program of a thread that simulates one lab after the other, as `lab up` does. */
import './with-plugins.ts'
import { type MessagePort, parentPort, workerData } from 'node:worker_threads'
import { checkOwnOptions } from '../lab/inspect/own-options.ts'
import { simulateLab } from '../lab/sim/lab.ts'
import type { Topology } from '../lab/topology/topology.ts'
import { hasImportedFiles } from '../node/modules/module-loader.ts'
import { watchInputs } from '../tools/sweep/watch-inputs.ts'

const { file, directory, inputs } = workerData as { file: string; directory: string; inputs: MessagePort }
watchInputs(directory, input => inputs.postMessage(input))

/** The port has no listener during a run. So a run that waits for ever ends the thread, and is reported. */
async function simulate(topology: Topology): Promise<void> {
  // The check calls a user's queue, which may change the variables of its file.
  await checkOwnOptions(file, topology)
  const { iperf, traffic, flows, total, links, verdict, trace } = await simulateLab(topology)
  const reports = { iperf, traffic, flows, total, links, verdict, trace }
  parentPort!.once('message', simulate).postMessage({ ...reports, isSpent: hasImportedFiles() })
}

parentPort!.once('message', simulate)
