/** Virtual time as programs see it. */

import { World as CoreWorld, type WorldOptions } from '../lab/sim/world.ts'
import type { InprocLab } from './inproc-lab.ts'
import { LIBRARY_FEATURES, type Node } from './node-class.ts'

/**
 * A deterministic simulation of whole nodes, joined by wires, in virtual time. When all due work has run, the clock
 * jumps to the next deadline. Time advances only inside {@link until} and {@link run}, and inside calls that wait for a
 * node, such as {@link stop}.
 *
 * The same seed gives the same packets, provided that programs use only the nodes and their machines. Node.js timers,
 * streams and files are not simulated here.
 *
 * {@link machine} lets you give a node a faulty clock, a faulty disk or a slow CPU.
 * @example
 * ```js
 * import { checkNodeConfig } from 'putnext/node'
 * import { World } from 'putnext/sim'
 *
 * const world = new World({ seed: 1 })
 * const start = (name, address, modules) => {
 *   const link = { name: 'w0', driver: 'wire', wire: 'between', addresses: [address], modules }
 *   return world.start(checkNodeConfig({ version: 1, name, links: [link] }))
 * }
 * const near = await start('n1', '10.0.0.1/24', [{ impair: { delay: '50ms' } }])
 * await start('n2', '10.0.0.2/24')
 *
 * async function ping(sequence) {
 *   const result = await world.until(near.network.ping({ address: '10.0.0.2', sequence, bytes: 56, timeoutMs: 1_000 }))
 *   console.log(result.kind === 'reply' ? `${result.milliseconds} ms` : result.kind)
 * }
 * await ping(1)
 *
 * const { processor } = world.machine('n2')
 * processor.packetUs = 500 // for each packet that comes in
 * processor.work(20_000) // a program computes, and the next packet has to wait
 * await ping(2)
 *
 * await world.losePower('n2')
 * await ping(3)
 * await world.end() // throws if memory is missing
 * ```
 * Output:
 * ```text
 * 100 ms
 * 100.5 ms
 * timeout
 * ```
 */
export class World extends CoreWorld<Node> {
  constructor(options: WorldOptions = {}) {
    super(LIBRARY_FEATURES, options)
  }
}

/**
 * Starts the nodes of a lab in a new world, at time zero. They send no requests of their own, and the lab's `events`
 * are not played. To run an event now, call `lab.happen('clock n1 speed=2 for=5s')`. To start a stopped node again, run
 * a `start` event instead of using `for=`.
 * @param file - the keys of a lab file; `version` and `name` may be left out
 * @throws ConfigError for a wrong file; StackError of a node that cannot be started
 */
export async function startLab(file: object): Promise<{ readonly world: World; readonly lab: InprocLab }> {
  const [{ parseLab }, { Simulation }, { NO_FILE }, { InprocLab }] = await Promise.all([
    import('../lab/file/lab-file.ts'),
    import('../lab/sim/lab.ts'),
    import('../node/config/yaml-reader.ts'),
    import('./inproc-lab.ts'),
  ])
  const text = JSON.stringify({ version: 1, name: 'lab', ...file })
  const topology = parseLab(LIBRARY_FEATURES, NO_FILE, text, { mode: 'sim' })
  const world = new World({ seed: topology.seed })
  const options = { world, labClass: InprocLab, log: () => {}, isSilent: true }
  return { world, lab: (await Simulation.start(LIBRARY_FEATURES, topology, options)).lab as InprocLab }
}
