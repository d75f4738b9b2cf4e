/** Checks the users' queues that a lab file's links and events name. */
import { impairEntries } from '../../node/config/impair-entries.ts'
import { eventPaths } from '../../node/config/impair-words.ts'
import type { Features } from '../../node/features.ts'
import { loadModuleFile, trialCode } from '../../node/modules/module-loader.ts'
import { StackError } from '../../stack/base/errors.ts'
import { type CustomQueues, checkQueues } from '../../stack/module/impair/disciplines.ts'
import { isBuiltinQueue, parseImpairOptions } from '../../stack/module/impair/impair-options.ts'
import type { LabDiagnostic } from '../topology/diagnostics.ts'
import type { Topology } from '../topology/topology.ts'
import { impairSteps } from './impairments.ts'

export function namesOwnQueue({ links, nodes, events = [] }: Topology): boolean {
  const queues = [
    ...links.flatMap(impairSteps).map(([impair]) => impair?.queue),
    ...impairEntries(nodes).map(([, { queue }]) => queue),
    ...events.map(({ options }) => options['queue']),
  ]
  return queues.some(queue => queue && !isBuiltinQueue(String(queue)))
}

/** Loads the queues in the files under `modules`. */
export async function queuesOfLab(features: Features, { code, nodes }: Topology): Promise<CustomQueues> {
  const { load = [], signing } = code ?? nodes.find(node => node.load !== undefined) ?? {}
  const gate = await trialCode(features, signing, '/')
  const queues = []
  for (const file of load) queues.push(...(await loadModuleFile(file, '/', gate)).queues)
  return new Map(queues.map(queue => [queue.name, queue]))
}

/** @param content - of a lab file whose impairments are valid apart from these queues */
export function queueDiagnostics(content: unknown, own?: CustomQueues): LabDiagnostic[] {
  const entries = [
    ...impairEntries(content).map(([path, { queue }]) => ({ path: [...path, 'queue'], queue })),
    ...eventPaths(content).map(([path, { queue }]) => ({ path, queue })),
  ]
  return entries.flatMap(({ path, queue }) => {
    try {
      if (queue) checkQueues(parseImpairOptions({ rate: '1mbit', queue }), own)
      return []
    } catch (error) {
      if (!(error instanceof StackError)) throw error
      return { path, message: error.hint === undefined ? error.message : `${error.message}; ${error.hint}` }
    }
  })
}
