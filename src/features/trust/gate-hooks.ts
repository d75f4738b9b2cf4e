/** Puts the services, and the node's own calls, behind its `trust`. A node without it loads no gate. */

import type { NodeGate } from '../../distributed/trust/gate/node-gate.ts'
import type { ServiceHooks } from '../../node/running/hooks.ts'
import { trustOf } from '../../stack/transport/trust.ts'
import type { ProductHost } from '../shared/product-types.ts'

export function gateHooks(node: ProductHost): ServiceHooks {
  let gate: NodeGate | undefined
  return {
    prepare(services, load) {
      const { config, runtime } = node
      const trust = trustOf(runtime)
      if (trust === null) return undefined
      return load(() => import('./service-gate.ts')).then(({ startGate }) => {
        gate = startGate(node.features, runtime, trust, services, config.trust?.plain ?? [], gate)
      })
    },
    counters: () =>
      gate === undefined ? {} : { gate: { ...gate.counters }, tls: { ...trustOf(node.runtime)?.counters } },
  }
}
