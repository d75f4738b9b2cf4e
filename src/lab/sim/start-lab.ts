/** Starts a lab in virtual time for a program, such as a test, that acts in it by itself. */
import type { InprocLab } from '../inproc/inproc-lab.ts'
import type { World } from './world.ts'

/**
 * Starts the nodes of a lab in a new world, at time zero. They send no requests of their own, and the lab's `events`
 * are not played. To run an event now, call `lab.happen('clock n1 speed=2 for=5s')`. To start a stopped node again, run
 * a `start` event instead of using `for=`.
 * @param file - the keys of a lab file; `version` and `name` may be left out
 * @throws ConfigError for a wrong file; StackError of a node that cannot be started
 */
export async function startLab(file: object): Promise<{ readonly world: World; readonly lab: InprocLab }> {
  const [{ parseLab }, { Simulation }, { NO_FILE }] = await Promise.all([
    import('../file/lab-file.ts'),
    import('./lab.ts'),
    import('../../node/config/yaml-reader.ts'),
  ])
  const topology = parseLab(NO_FILE, JSON.stringify({ version: 1, name: 'lab', ...file }), { mode: 'sim' })
  const { world, lab } = await Simulation.start(topology, { say: () => {}, isSilent: true })
  return { world, lab }
}
