/** The key `power` of a lab's nodes. Commands read it from the lab's record, which outlasts the nodes. */

import { resolve } from 'node:path'
import type { LabHooks } from '../../../lab/plugin.ts'
import type { LabInput } from '../../../lab/topology/schema.ts'
import type { NodeConfigInput } from '../../../node/config/schema.ts'
import { powerSchema } from '../service/power/options.ts'

type LabWithPower = LabInput<{ readonly power?: NodeConfigInput['power'] }>

declare module '../../../lab/topology/topology.ts' {
  interface LabNode {
    /** Commands that switch the node's machine, and their working directory; absent for none. */
    readonly power?: { readonly commands: NodeConfigInput['power']; readonly directory: string }
  }
}

export const powerInLab: LabHooks<LabWithPower> = {
  labNodeKeys: {
    keys: { power: powerSchema },
    keysBefore: 'depends_on',
    actOn: 'all nodes',
    forCommands: ['power'],
  },
  placeInLab: (nodes, { input, directory }) =>
    nodes.map(node => {
      const commands = input.nodes[node.name]?.power
      return commands === undefined ? node : { ...node, power: { commands, directory: resolve(directory) } }
    }),
}
