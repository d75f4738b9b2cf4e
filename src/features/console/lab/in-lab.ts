/** The key `power` of a lab's nodes. Commands read it from the lab's record, which outlasts the nodes. */

import { resolve } from 'node:path'
import type { LabHooks } from '../../../lab/lab-feature.ts'
import type { LabInput } from '../../../lab/topology/schema.ts'
import type { ProductConfigInput } from '../../shared/product-types.ts'
import { powerSchema } from '../service/power/options.ts'

type LabWithPower = LabInput<{ readonly power?: ProductConfigInput['power'] }>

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
