import { PROBES } from '../probes/index.mjs'
import { report, TITLES } from './job.mjs'
import { runProbe } from './run-probe.mjs'

/** Runs the job's probes one after another, and ends the process. */
export async function runAll(modules) {
  for (const title of TITLES) report(title, await runProbe(PROBES.get(title), modules))
  process.exit(0)
}
