/** Checks the congestion controls and transports that `iperf` and `flows` name, against those of their stacks. */
import { resolve } from 'node:path'
import type { Features } from '../../../node/features.ts'
import { loadModuleFile, trialCode } from '../../../node/modules/module-loader.ts'
import type { CongestionControl } from '../../../stack/transport/congestion/control.ts'
import { findCongestion } from '../../../stack/transport/congestion/controls.ts'
import { isProtocol, needsBuiltIn } from '../../../stack/transport/custom.ts'
import { type LabEvent, type LabNode, nodeOf, type Topology } from '../../topology/topology.ts'
import { type ControlEnd, controlProblem } from './workload-controls.ts'
import { nodesIn, pairsOf } from './workload-pairs.ts'
import { isWorkload } from './workload-plan.ts'

interface KnownNames extends ControlEnd {
  /** Null if the node's transports are not known before it runs. */
  readonly transports: readonly string[] | null
}

/** Services whose code may install a control or a transport that no file exports. */
const RUN_CODE = ['own', 'app']

async function namesOf(
  features: Features,
  node: LabNode,
  { events = [], mode }: Topology,
): Promise<KnownNames> {
  const { name, load = [], signing, kind, services } = node
  if (mode === 'netns' && kind === 'linux') return { node, own: 'kernel', transports: null }
  if (RUN_CODE.some(service => Object.hasOwn(services, service)))
    return { node, own: 'unknown', transports: null }
  const gate = await trialCode(features, signing, '/')
  const files = []
  for (const file of load) files.push(await loadModuleFile(file, '/', gate))
  // A lab may reload a file in order to show that the node refuses it.
  for (const { action, targets, options, directory = '.' } of events)
    if (action === 'reload' && targets[0] === name)
      files.push(await loadModuleFile(resolve(directory, options['file']!), '/', gate).catch(() => null))
  const known = { node, own: [] as CongestionControl[], transports: ['tcp'] }
  for (const { controls, modules } of files.filter(file => file !== null)) {
    known.own.push(...controls)
    for (const info of modules)
      if (isProtocol(info) && info.definition.headerBytes !== undefined) known.transports.push(info.name)
  }
  return known
}

/** @returns a message if an end lacks the event's transport, or a pair cannot run its control; else null */
async function unknownName(features: Features, event: LabEvent, topology: Topology): Promise<string | null> {
  const { action, targets, options } = event
  const { congestion, transport = 'tcp', udp } = options
  const senders = nodesIn(targets[0]!)
  const receivers = nodesIn(targets[1]!)
  const replacing = senders
    .map(name => nodeOf(topology, name))
    .find(({ replace }) => replace?.tcp !== undefined)
  if (replacing !== undefined && congestion !== undefined && transport === 'tcp')
    return `${action}: ${needsBuiltIn(`congestion= on ${replacing.name}`, 'tcp', replacing.replace!).message}`
  const isPlain = (node: LabNode): boolean =>
    findCongestion(congestion ?? node.tcp?.congestion ?? node.congestion ?? 'cubic') !== undefined
  if (udp === 'yes' || (transport === 'tcp' && senders.every(name => isPlain(nodeOf(topology, name)))))
    return null
  const ends = new Map<string, KnownNames>()
  for (const name of new Set([...senders, ...receivers])) {
    const end = await namesOf(features, nodeOf(topology, name), topology)
    if (end.transports?.includes(transport) === false)
      return `${action}: ${name} has no transport named "${transport}"; known: ${end.transports.join(', ')}; list your own file under "modules"`
    ends.set(name, end)
  }
  // A user's transport does not use the node's control.
  if (transport !== 'tcp' && congestion === undefined) return null
  for (const [from, to] of pairsOf(senders, receivers, options['pairs'] === 'all')) {
    const problem = controlProblem(ends.get(senders[from]!)!, ends.get(receivers[to]!)!, congestion)
    if (problem !== null) return `${action}: ${problem}`
  }
  return null
}

/** The results of {@link unknownName} for all events, in the order of the file. */
export async function unknownNames(features: Features, topology: Topology): Promise<(string | null)[]> {
  const messages = []
  for (const event of topology.events ?? [])
    messages.push(isWorkload(event) ? await unknownName(features, event, topology) : null)
  return messages
}
