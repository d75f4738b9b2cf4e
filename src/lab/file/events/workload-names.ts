/** Checks the congestion controls and transports that `iperf` and `flows` name, against those of their stacks. */
import { resolve } from 'node:path'
import { loadModuleFile, trialCode } from '../../../node/modules/module-loader.ts'
import { CONGESTION_NAMES, congestionNamed } from '../../../stack/transport/congestion/controls.ts'
import { isProtocol } from '../../../stack/transport/custom.ts'
import { type LabEvent, type LabNode, nodeOf, type Topology } from '../../topology/topology.ts'
import { nodesIn } from './workload-pairs.ts'
import { isWorkload } from './workload-plan.ts'

interface KnownNames {
  readonly controls: string[]
  readonly transports: string[]
}

/** Services whose code may install a control or a transport that no file exports. */
const RUN_CODE = ['own', 'app']

async function namesOf(
  { name, load = [], signing }: LabNode,
  { events = [] }: Topology,
): Promise<KnownNames> {
  const gate = await trialCode(signing, '/')
  const files = []
  for (const file of load) files.push(await loadModuleFile(file, '/', gate))
  // A lab may reload a file in order to show that the node refuses it.
  for (const { action, targets, options, directory = '.' } of events)
    if (action === 'reload' && targets[0] === name)
      files.push(await loadModuleFile(resolve(directory, options['file']!), '/', gate).catch(() => null))
  const known = { controls: [...CONGESTION_NAMES], transports: ['tcp'] }
  for (const { controls, modules } of files.filter(file => file !== null)) {
    known.controls.push(...controls.map(control => control.name))
    for (const info of modules)
      if (isProtocol(info) && info.definition.headerBytes !== undefined) known.transports.push(info.name)
  }
  return known
}

/** @returns a message if an event names a control that a sender lacks, or a transport that one end lacks; else null */
async function unknownName(
  { action, targets, options }: LabEvent,
  topology: Topology,
): Promise<string | null> {
  const { congestion = 'cubic', transport = 'tcp' } = options
  if (congestionNamed(congestion) !== undefined && transport === 'tcp') return null
  const senders = new Set(nodesIn(targets[0]!))
  for (const name of new Set(targets.flatMap(nodesIn))) {
    const node = nodeOf(topology, name)
    const isKernel = topology.mode === 'netns' && node.kind === 'linux'
    if (isKernel || RUN_CODE.some(service => Object.hasOwn(node.services, service))) continue
    const { controls, transports } = await namesOf(node, topology)
    const lacks = (what: string, known: string[]): string =>
      `${action}: ${name} has no ${what}; known: ${known.join(', ')}; list your own file under "modules"`
    if (!transports.includes(transport)) return lacks(`transport named "${transport}"`, transports)
    if (senders.has(name) && congestionNamed(congestion, controls) === undefined)
      return lacks(`congestion control named "${congestion}"`, controls)
  }
  return null
}

/** The results of {@link unknownName} for all events, in the order of the file. */
export async function unknownNames(topology: Topology): Promise<(string | null)[]> {
  const messages = []
  for (const event of topology.events ?? [])
    messages.push(isWorkload(event) ? await unknownName(event, topology) : null)
  return messages
}
