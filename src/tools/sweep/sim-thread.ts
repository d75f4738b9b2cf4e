/** The program of a thread that simulates one lab after the other. */
import '../../with-node-parts.ts'
import { parentPort } from 'node:worker_threads'
import type { Topology } from '../../lab/file/topology.ts'
import { simulateLab } from '../../lab/sim/lab.ts'

/** The port has no listener during a run. So a run that waits for ever ends the thread, and is reported. */
async function simulate(topology: Topology): Promise<void> {
  const { iperf, traffic } = await simulateLab(topology)
  parentPort!.once('message', simulate).postMessage({ iperf, traffic })
}

parentPort!.once('message', simulate)
