// Runs the probes on one simulated host. A refusal ends a simulation, so the remaining probes get a new one.
import { simulate } from 'putnext/simulate'
import { report, TITLES } from './job.mjs'
import { thrown } from './run-probe.mjs'

const left = [...TITLES]
while (left.length > 0) {
  const outcomes = []
  let runs = 0
  const failure = await simulate(
    { directory: import.meta.dirname, record: false, link: { delay: '1s' } },
    async sim => {
      // `simulate` repeats a run that failed, only to add to its report.
      if (runs++ > 0) return
      const far = await sim.host('far', { services: {} })
      const host = await sim.host('probes', './simulated-host.mjs', { env: { PROBE_FAR: far.address } })
      while (outcomes.length < left.length)
        outcomes.push(structuredClone(await host.run(({ run }) => run(left[outcomes.length]))))
    },
  ).then(() => null, thrown)
  for (const outcome of outcomes) report(left.shift(), outcome)
  if (failure !== null && left.length > 0) report(left.shift(), failure)
}
process.exit(0)
