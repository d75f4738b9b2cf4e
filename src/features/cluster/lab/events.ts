/** Lab events: programs that share work in a cluster. */

import type { LabActions } from '../../../lab/lab-feature.ts'
import type { PartActions } from '../../../lab/topology/topology.ts'

export const CLUSTER_EVENTS: LabActions<PartActions['cluster']> = {
  work: { targets: ['nodes', 1], options: { pieces: /^[1-9]\d{0,2}$/ }, isProgram: true, after: 'count' },
  wordcount: {
    targets: ['nodes', 2],
    isProgram: true,
    checkNodes(nodes) {
      const nonMember = nodes.find(({ services }) => !services['member'])
      if (nonMember !== undefined)
        throw new RangeError(
          `wordcount: ${nonMember.name} is in no cluster; write "services: [member]" there`,
        )
    },
  },
}
