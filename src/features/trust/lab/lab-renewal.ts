/** A lab's authority as a service: the nodes renew there, and bare nodes may join. It loads no certificate code. */

import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { NodeKeys } from '../../../lab/lab-feature.ts'
import { cidrAddress } from '../../../lab/topology/addressing.ts'
import type { ReportDiagnostic } from '../../../lab/topology/diagnostics.ts'
import { joinHostPort } from '../../../stack/base/address/hosts.ts'
import type { ProductLabNode } from '../../shared/product-types.ts'

/** Stands for the directory of the lab's own authority, which is known only when the lab starts. */
const LAB_CA_PLACEHOLDER = '(the lab)'
const JOINED_FILE = 'trust.json'

type Services = ProductLabNode['services']

const optionsOf = ({ authority }: Services): Readonly<Record<string, unknown>> =>
  typeof authority === 'object' ? authority : {}

/** Makes a `services.authority` without a directory serve the lab's authority, and the other nodes renew there. */
export function installAuthority(
  nodes: readonly ProductLabNode[],
  report: ReportDiagnostic,
): readonly ProductLabNode[] {
  const [server, ...more] = nodes.filter(
    ({ services }) => services['authority'] && !('directory' in optionsOf(services)),
  )
  if (server === undefined) return nodes
  const path = ({ name }: ProductLabNode): string[] => ['nodes', name, 'services', 'authority']
  if (server.trust === undefined)
    report(path(server), 'its node needs a certificate: write "trust: true" into the lab file')
  for (const other of more) report(path(other), `${server.name} serves the lab's CA already`)
  const address = cidrAddress(server.addresses[0] ?? server.name)
  const { port } = optionsOf(server.services)
  const authority = port === undefined ? address : joinHostPort(address, `${port}`)
  return nodes.map(node => {
    const { services, trust } = node
    if (node === server || more.includes(node))
      return {
        ...node,
        services: { ...services, authority: { ...optionsOf(services), directory: LAB_CA_PLACEHOLDER } },
      }
    return trust === undefined ? node : { ...node, trust: { ...trust, authority } }
  })
}

/** @param files - returns the options that lead to the lab's authority; called only if these services need them */
export function withLabAuthority({ services }: ProductLabNode, files: () => object): NodeKeys | undefined {
  const options = optionsOf(services)
  if (options['directory'] !== LAB_CA_PLACEHOLDER) return undefined
  return { services: { ...services, authority: { ...options, ...files() } } } as NodeKeys
}

/** The directory in which `node join` leaves the files of a lab's node, and the file with its `trust`. */
export function joinedPaths(controlSocket: string): { readonly directory: string; readonly file: string } {
  const directory = `${controlSocket}.joined`
  return { directory, file: join(directory, JOINED_FILE) }
}

/** The `trust` of a node that began without a certificate, once it has joined. */
export function joinedTrust(
  { allowAfterJoin = {} }: ProductLabNode,
  controlSocket: string | undefined,
): NodeKeys {
  const file = controlSocket && joinedPaths(controlSocket).file
  if (!file || !existsSync(file)) return {}
  return { trust: { ...JSON.parse(readFileSync(file, 'utf8')), allow: allowAfterJoin } }
}
