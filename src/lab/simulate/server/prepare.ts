/** Prepares a server's data once, in a simulation of its own. */
import { createHash } from 'node:crypto'
import type { Features } from '../../../node/features.ts'
import { refuse, type SimulateOptions } from '../options.ts'
import { realServers, type Sim, type SimServer } from '../sim.ts'
import { runPreparation, simulator } from '../simulate.ts'
import type { ServerDescription } from './description.ts'

type Preparation = (sim: Sim) => Promise<SimServer>

export interface PrepareServer {
  (options: Omit<SimulateOptions, 'seeds' | 'twice'>, body: Preparation): Promise<ServerDescription>
  (body: Preparation): Promise<ServerDescription>
}

/** With the seed of a test or of another preparation, random keys in the data would be drawn again there. */
const seedOf = (body: Preparation): number =>
  2 ** 30 + createHash('sha256').update(String(body)).digest().readUIntBE(0, 3)

export function serverPreparer(features: Features, encode: Parameters<typeof simulator>[1]): PrepareServer {
  const simulate = simulator(features, encode, runPreparation)
  return async (first: SimulateOptions | Preparation, second?: Preparation) => {
    const [options, body] = typeof first === 'function' ? [{}, first] : [first, second]
    if (typeof body !== 'function') refuse('write prepareServer(options, async sim => { …; return server })')
    if ('seeds' in options || 'twice' in options)
      refuse('prepareServer runs once: leave out "seeds" and "twice"')
    const [result] = await simulate({ ...options, seeds: [seedOf(body)] }, async sim => {
      const server = realServers.get(await body(sim))
      return server ? server.save() : refuse('prepareServer: return a host that sim.server() has started')
    })
    return result!.value
  }
}
