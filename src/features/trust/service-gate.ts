/** Puts a node's services behind its `trust`. Only a node that has the key loads this file. */

import { type GatedService, NodeGate } from '../../distributed/trust/gate/node-gate.ts'
import { portsOf, type ServicesConfig, serviceInstances } from '../../node/config/services.ts'
import type { Features } from '../../node/features.ts'
import { setPlainPeers } from '../../stack/socket/trusted.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { setGate, type Trust } from '../../stack/transport/trust.ts'

/**
 * Starts the gate, or updates the one that a node has.
 * @param plain - addresses and prefixes that the node calls without TLS
 */
export function startGate(
  features: Features,
  runtime: Runtime,
  trust: Trust,
  services: ServicesConfig,
  plain: readonly string[],
  gate = new NodeGate(runtime, trust),
): NodeGate {
  gate.services = serviceInstances(features, services).flatMap(
    ({ info, options, ...keys }): GatedService[] => {
      const name = keys.hosted ?? keys.name
      const { protocols, checksCalls, hosted, hasOwnTls = false } = info.underTrust ?? {}
      // A service that has an entry declares its ports, and opens no others.
      const names = keys.hosted === null ? (hosted?.(options) ?? []) : []
      const users = names.map(each => ({ name: each, ports: [], isUsers: true }))
      return [{ name, ports: portsOf(info, options, true), protocols, checksCalls, hasOwnTls }, ...users]
    },
  )
  setPlainPeers(runtime, plain)
  setGate(runtime, gate)
  return gate
}
