/** The program of a thread that checks or simulates one lab after the other, as `lab up` does. */
import { type MessagePort, parentPort, workerData } from 'node:worker_threads'
import { checkOwnOptions } from '../lab/inspect/own-options.ts'
import { renewArenas } from '../lab/sim/arenas.ts'
import { simulateLab } from '../lab/sim/lab.ts'
import type { Topology } from '../lab/topology/topology.ts'
import { importedFiles } from '../node/modules/error-origin.ts'
import { mounted } from '../node/modules/module-path.ts'
import { FreshCode } from '../tools/sweep/fresh-code.ts'
import type { FlowReports } from '../tools/sweep/rows.ts'
import { type SimThreadReply, type SimThreadRequest, STALE_EXIT_CODE } from '../tools/sweep/sim-runner.ts'
import { watchInputs } from '../tools/sweep/watch-inputs.ts'
import { FEATURES } from './features.ts'

const { file, directory, inputs } = workerData as { file: string; directory: string; inputs: MessagePort }
let hasUnknownInputs = false
const forgetInputs = watchInputs(directory, input => {
  hasUnknownInputs ||= input[0] === 'unknown'
  inputs.postMessage(input)
})
const code = new FreshCode(() => process.exit(STALE_EXIT_CODE))

async function check(topology: Topology): Promise<string[]> {
  // Imported here, so that a thread that only simulates starts without it.
  const { tryLab } = await import('../tools/cli/lab/sweep-trial.ts')
  return await tryLab(FEATURES, file, topology)
}

async function simulate(topology: Topology): Promise<FlowReports> {
  // The check calls a user's queue, which may change the variables of its file.
  await checkOwnOptions(FEATURES, file, topology)
  const { iperf, traffic, flows, total, links, verdict, trace } = await simulateLab(FEATURES, topology)
  return { iperf, traffic, flows, total, links, verdict, trace }
}

/** The port has no listener during a run. So a run that waits for ever ends the thread, and is reported. */
async function answer({ kind, topology }: SimThreadRequest): Promise<void> {
  renewArenas()
  const result = await (kind === 'check' ? check : simulate)(topology)
  // The thread may be terminated after its answer, which would discard the output that it still holds.
  for (const output of [process.stdout, process.stderr])
    if (output.writableLength > 0) await new Promise(resolve => output.write('', resolve))
  // Signed code and deployed packages have a loader of their own.
  const isSigned = mounted.size > 0 || topology.nodes.some(node => node.signing !== undefined)
  const isSpent = hasUnknownInputs || (isSigned && importedFiles.size > 0) || !code.reset()
  forgetInputs()
  parentPort!.once('message', answer).postMessage({ result, isSpent } satisfies SimThreadReply)
}

parentPort!.once('message', answer)
