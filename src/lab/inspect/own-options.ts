/** The checks of a lab file that load the user's code, or ask this machine. They run before anything starts. */

import * as v from 'valibot'
import { servicesSchema } from '../../node/config/services.ts'
import type { Features } from '../../node/features.ts'
import { checkCongestion } from '../../node/modules/check-modules.ts'
import { checkOwnServices } from '../../node/running/check-own-services.ts'
import { unknownNames } from '../file/events/workload-names.ts'
import { type LabSource, readInput } from '../file/lab-file.ts'
import { namesOwnQueue, queueDiagnostics, queuesOfLab } from '../file/queues.ts'
import type { Topology } from '../topology/topology.ts'

/**
 * Loads the user-defined services that a lab file names, and checks their options and those of kernel hosts.
 * Also checks the names of congestion controls and transports, and users' queues.
 * @param source - the file's path, or its text
 * @param topology - as read from that file
 * @throws {@link ConfigError} for invalid options; StackError for a file that does not load
 */
export async function checkOwnOptions(
  features: Features,
  source: string | LabSource,
  topology: Topology,
): Promise<void> {
  const { nodes, mode } = topology
  const hasHosts = mode === 'netns' && nodes.some(node => node.host !== undefined)
  const diagnostics = hasHosts ? await (await import('../netns/hosts/check.ts')).checkHosts(topology) : []
  for (const { name, services, signing } of nodes.filter(node => Object.hasOwn(node.services, 'own')))
    for (const { path, message } of await checkOwnServices(
      features,
      v.parse(servicesSchema(features), services),
      '/',
      signing,
    ))
      diagnostics.push({ path: ['nodes', name, ...path], message })
  for (const node of nodes)
    for (const { path, message } of await checkCongestion(features, node, node.load ?? [], '/'))
      diagnostics.push({ path: ['nodes', node.name, ...path], message })
  const unknown = await unknownNames(features, topology)
  if (diagnostics.length === 0 && !unknown.some(Boolean) && !namesOwnQueue(topology)) return
  const { input, refuse } = readInput(features, source, topology.variables)
  const paths = (input.events ?? []).flatMap((event, i) =>
    Object.keys(event).map(when => ['events', i, when]),
  )
  for (const [i, path] of paths.entries()) if (unknown[i]) diagnostics.push({ path, message: unknown[i] })
  refuse([...diagnostics, ...queueDiagnostics(input, await queuesOfLab(features, topology))])
}
