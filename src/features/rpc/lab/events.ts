/** Lab events: calls to the rpcbind of a node. */

import type { LabActions } from '../../../lab/lab-feature.ts'
import { checkTimeout } from '../../../lab/player/requests.ts'
import type { PartActions } from '../../../lab/topology/topology.ts'
import { parseAddress } from '../../../stack/base/address/address.ts'

export const RPC_EVENTS: LabActions<PartActions['rpc']> = {
  call: {
    targets: ['node', 2],
    options: { every: /^/, timeout: /^/, at: /^/, name: /^\w[\w.:%+-]{0,63}$/ },
    undo: 'stop-call',
    isProgram: true,
    isOnPage: true,
    after: 'stop-ping',
    check(event) {
      const { at } = event.options
      checkTimeout(event)
      if (at !== undefined && parseAddress(at) === null)
        throw new RangeError(`"${at}" is not an address: write "at=10.77.2.100"`)
    },
  },
  'stop-call': { targets: ['node', 2], isOnPage: true },
}
