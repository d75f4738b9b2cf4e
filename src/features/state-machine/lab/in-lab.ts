/** The key `stateMachines` of lab files, which gives every node its entry of `services.stateMachines`. */

import { isAbsolute } from 'node:path'
import * as v from 'valibot'
import type { LabHooks, LabParseContext } from '../../../lab/lab-feature.ts'
import type { LabKeyPath } from '../../../lab/topology/diagnostics.ts'
import type { LabInput } from '../../../lab/topology/schema.ts'
import type { LabNode } from '../../../lab/topology/topology.ts'
import { declaredServices } from '../../../node/config/services.ts'
import { noModuleFile } from '../../../node/modules/module-loader.ts'
import { findModuleFile } from '../../../node/modules/module-path.ts'
import { addressNeedsKernel, directoryOption } from '../../../node/services/options.ts'
import { suggestion } from '../../../stack/base/text/did-you-mean.ts'
import { isServiceName, nameTakenText } from '../service/declaration.ts'
import {
  groupKeys,
  localMachines,
  machinesByName,
  memberList,
  moduleOption,
  type StateMachineEntries,
} from '../service/options.ts'

const labMachine = v.strictObject({
  module: moduleOption,
  members: memberList('The stacks that run the machine, and bootstrap its group'),
  spares: v.optional(memberList('Further stacks that run the machine, and wait for "putnext cluster add"')),
  directory: v.optional(
    directoryOption('Keeps the data in DIRECTORY/NODE. By default, the data ends with the lab'),
  ),
  ...groupKeys,
})
type LabMachine = v.InferOutput<typeof labMachine>

const labMachines = v.pipe(
  machinesByName(labMachine),
  v.description(
    'Your own state machines, which every node can call: {NAME: {module: PATH, members: [NODE]}}',
  ),
)

interface LabWithStateMachines extends LabInput {
  readonly stateMachines?: v.InferOutput<typeof labMachines> | undefined
}

const entriesOf = ({ services }: Pick<LabNode, 'services'>): StateMachineEntries =>
  (services['stateMachines'] || {}) as StateMachineEntries

const runnersOf = ({ members, spares = [] }: LabMachine): string[] => [...members, ...spares]

function checkName(name: string, nodes: readonly LabNode[], { features, complain }: LabParseContext): void {
  const path = ['stateMachines', name]
  const builtIn = Object.fromEntries(declaredServices(features))
  if (nodes.some(node => node.name === name))
    complain(path, `${name} is the name of a node too: rename one of them`)
  else if (nodes.some(({ services }) => isServiceName(name, { ...builtIn, ...services })))
    complain(path, nameTakenText(name))
  for (const node of nodes)
    if (Object.hasOwn(entriesOf(node), name))
      complain(path, `${node.name} has ${name} among its services too: leave out one of the two`)
}

function checkRunners(
  name: string,
  given: LabMachine,
  nodes: readonly LabNode[],
  file: LabParseContext,
): void {
  const names = nodes.map(node => node.name)
  for (const key of ['members', 'spares'] as const)
    for (const [i, text] of (given[key] ?? []).entries()) {
      const path: LabKeyPath = ['stateMachines', name, key, i]
      const node = nodes.find(one => one.name === text)
      if (node === undefined) file.complain(path, `there is no node ${text}${suggestion(text, names)}`)
      else if (node.kind !== 'stack') file.complain(path, `${text} must be of kind stack to run the machine`)
      else if (node.addresses.length === 0) file.complain(path, `${text} has no address`)
      else if (key === 'spares' && given.members.includes(text))
        file.complain(path, `${text} is a member already`)
      else {
        const [other] = localMachines(entriesOf(node)).find(([, { port }]) => port === given.port) ?? []
        if (other === undefined) continue
        file.complain(path, `${text} runs ${other} on port ${given.port} already: give ${name} another port`)
        return
      }
    }
}

function withMachine(
  nodes: readonly LabNode[],
  name: string,
  given: LabMachine,
  file: LabParseContext,
): readonly LabNode[] {
  const { module, members, spares: _, directory, ...settings } = given
  const path = ['stateMachines', name]
  checkName(name, nodes, file)
  checkRunners(name, given, nodes, file)
  const ofKernel = addressNeedsKernel(given)
  if (ofKernel !== null) file.complain([...path, ofKernel.key!], ofKernel.message)
  const found = findModuleFile(module, file.directory)
  if (found === null) {
    const { message, hint } = noModuleFile(module, file.directory)
    file.complain([...path, 'module'], hint === undefined ? message : `${message}; ${hint}`)
  }
  const runners = runnersOf(given)
  const addressesOf = (names: readonly string[]): string[] =>
    names
      .filter(one => nodes.some(node => node.name === one && node.addresses.length > 0))
      .map(one => file.addressOf(one, path))
  const [founders, all] = [addressesOf(members), addressesOf(runners)]
  const directoryOf = (node: LabNode): string => {
    // The file of a node in a namespace is in the lab's own directory. For the other modes, see `inHome`.
    if (directory === undefined) return `${node.name}.${name}.data`
    return file.dataPathOf(node, directory)
  }
  return nodes.map(node => {
    if (node.kind !== 'stack') return node
    const runs = runners.includes(node.name)
    const entry = runs
      ? { module: found ?? module, directory: directoryOf(node), members: founders, ...settings }
      : { members: all, port: settings.port }
    return {
      ...node,
      services: { ...node.services, stateMachines: { ...entriesOf(node), [name]: entry } },
      // Programs in other processes, and kernel hosts, find the members by the machine's name.
      ...(runs && { aliases: [...(node.aliases ?? []), name] }),
    }
  })
}

export const stateMachinesInLab: LabHooks<LabWithStateMachines> = {
  labKeys: { keys: { stateMachines: labMachines }, keysBefore: 'addressing' },
  placeInLab: (nodes, file) =>
    Object.entries(file.input.stateMachines ?? {}).reduce(
      (placed, [name, given]) => withMachine(placed, name, given, file),
      nodes,
    ),
  inHome({ services = {} }, home) {
    const entries = entriesOf({ services } as Pick<LabNode, 'services'>)
    const moved = localMachines(entries)
      .filter(([, { directory }]) => !isAbsolute(directory!))
      .map(([name, entry]) => [name, { ...entry, directory: home.folder(entry.directory!) }])
    if (moved.length === 0) return undefined
    return { services: { ...services, stateMachines: { ...entries, ...Object.fromEntries(moved) } } }
  },
  untilServing(node, control) {
    const isListed = (address: string): boolean => node.addresses.some(own => own.startsWith(`${address}/`))
    const names = localMachines(entriesOf(node)).flatMap(([name, { members }]) =>
      members?.some(isListed) ? name : [],
    )
    if (names.length === 0) return undefined
    return import('../groups-ready.ts').then(({ untilGroupsReady }) => untilGroupsReady(control, names))
  },
  // A client closes its session, for which it needs the group.
  endingTurn(node) {
    const entries = entriesOf(node)
    if (Object.keys(entries).length === 0 || !(node.services['own'] || node.services['app'])) return 2
    return localMachines(entries).length > 0 ? 1 : 0
  },
}
