/** Runs a scenario in simulations. */
import { fileURLToPath } from 'node:url'
import { type Sim, type SimulateOptions, simulate } from '../../../../src/entry/simulate.ts'
import type { Stage, StageScenario } from './stage.ts'

const directory = fileURLToPath(new URL('.', import.meta.url))

function stageOf(sim: Sim): Stage {
  let hosts = 0
  return {
    async program(file) {
      const host = await sim.host(`host-${++hosts}`, `./${file}`)
      const exited = (error: unknown): string => {
        if (host.isRunning) throw error
        return 'exited'
      }
      return {
        address: host.address,
        call: (name, ...args) => host.run(program => program[name](...args)).catch(exited),
        kill: () => host.crash(),
      }
    },
    async server(description) {
      const server = await sim.server(`host-${++hosts}`, description)
      return {
        at: { host: server.address, port: description.port },
        start: () => server.restart(),
        stop: async signal => void (await server.stop({ signal })),
        kill: () => server.crash(),
      }
    },
    settle: () => sim.sleep('1s'),
    async until(condition) {
      while (!(await condition())) await sim.sleep(2)
    },
  }
}

/** @returns the outcomes of all seeds, each once */
export async function runSimulated(scenario: StageScenario, options: SimulateOptions): Promise<string[]> {
  const usual = { directory, record: false, realLimit: '2min', link: { delay: '1ms' } }
  const runs = await simulate({ ...usual, ...options }, sim => scenario(stageOf(sim)))
  return [...new Set(runs.flatMap(({ value }) => value))].sort()
}
