/** Lab events: programs that use stores, and damage to a store's log. */

import type { LabActions } from '../../../lab/lab-feature.ts'
import type { PartActions } from '../../../lab/topology/topology.ts'
import { didYouMean, suggestion } from '../../../stack/base/text/did-you-mean.ts'

/** Protocols of `commit`. The first is the default. */
export const COMMIT_PROTOCOLS = ['two-phase', 'e3pc', 'three-phase'] as const

export const STORE_EVENTS: LabActions<PartActions['store']> = {
  rot: { targets: ['node', 1], undo: 'start', after: 'power-off' },
  hold: {
    targets: ['node', 2],
    options: { as: /^/ },
    isProgram: true,
    after: 'flows',
    check({ options: { as = 'master' } }) {
      if (as !== 'master') throw new RangeError(`"as=${as}" is not a known role; write "as=master"`)
    },
  },
  commit: {
    targets: ['nodes', 2],
    options: { by: /^/ },
    isProgram: true,
    check({ options: { by } }) {
      if (by !== undefined && !COMMIT_PROTOCOLS.some(protocol => protocol === by))
        throw new RangeError(`there is no commit protocol "${by}"; ${didYouMean(by, COMMIT_PROTOCOLS)}`)
    },
  },
  found: {
    targets: ['nodes', 1],
    options: { device: /^/ },
    isProgram: true,
    check({ options: { device } }, { nodes }) {
      const names = nodes.map(({ name }) => name)
      if (device !== undefined && !names.includes(device))
        throw new RangeError(`found: there is no node "${device}"${suggestion(device, names)}`)
    },
  },
  count: { targets: ['nodes', 2], options: { every: /^/, majority: /^no$/ }, isProgram: true },
}
