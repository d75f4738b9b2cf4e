/** The lab event of an operator's change at a centre. */

import type { LabActions } from '../../../lab/lab-feature.ts'
import type { PartActions } from '../../../lab/topology/topology.ts'

export const CENTRE_EVENTS: LabActions<PartActions['centre']> = {
  configure: {
    targets: ['node', 2],
    options: { target: /./, set: /^[^=]+=./ },
    isProgram: true,
    after: 'wordcount',
    checkNodes([, centre]) {
      if (!centre!.services['centre'])
        throw new RangeError(`configure: ${centre!.name} has no centre; add "centre: true" to its services`)
    },
    check({ options: { target, set } }) {
      if (target === undefined || set === undefined)
        throw new RangeError(
          'configure: name the nodes and the value, as in "target=role=web set=limits.ttl=32"',
        )
    },
  },
}
