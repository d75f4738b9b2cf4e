/** Resolves the location of a quorum device given on the command line. */

import { isIP } from 'node:net'
import { StoreRefusal } from '../../../distributed/store/protocol/refusal.ts'
import { isReachable } from '../../../node/network/live-addresses.ts'
import { splitHostPort } from '../../../stack/base/address/hosts.ts'
import { isPort } from '../../../stack/base/address/port-mapping.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { ProductStatus } from '../../shared/product-types.ts'

/** Matches `n3` or `LAB/n3`. Text with only digits and dots is a malformed address, not a name. */
const NODE_NAME = /^(?![\d.]+$)[\w.-]+(?:\/[\w.-]+)?$/

/**
 * @param statusOf - gets the status of a local node
 * @returns empty for no device
 * @throws StackError `ERR_BAD_ARGUMENT`; `ERR_NOT_FOUND` if the node does not exist or has no witness
 */
export async function deviceEndpoint(
  endpoint: string,
  statusOf: (node: string) => Promise<Pick<ProductStatus, 'links' | 'services'>>,
): Promise<string> {
  if (endpoint === 'none') return ''
  const [address = endpoint, port = '1'] = splitHostPort(endpoint)
  if (endpoint.startsWith('/') || (isIP(address) !== 0 && isPort(Number(port)))) return endpoint
  if (NODE_NAME.test(endpoint)) return witnessEndpoint(endpoint, await statusOf(endpoint))
  throw new StackError('ERR_BAD_ARGUMENT', `"${endpoint}" is not a valid location for a quorum device`, {
    hint: 'write a node, an address as 10.0.0.3 or 10.0.0.3:7382, the whole path of a folder, or none',
  })
}

function witnessEndpoint(
  node: string,
  { links, services }: Pick<ProductStatus, 'links' | 'services'>,
): string {
  const [address] = links.flatMap(({ addresses }) => addresses).filter(isReachable)
  if (services.witness == null || address === undefined)
    throw new StackError('ERR_NOT_FOUND', `${node} is not a quorum device`, {
      hint: 'write services: {witness: {directory: DIRECTORY}} in its configuration, and start it again',
    })
  const host = address.replace(/\/.*$/, '')
  return `${host.includes(':') ? `[${host}]` : host}:${services.witness.port}`
}

/** Rethrows the members' refusal of a quorum device, adding the device's location, which their message omits. */
export function refusedAt(endpoint: string, error: unknown): never {
  if (!(error instanceof StoreRefusal) || !error.reason.startsWith('witness-')) throw error
  const { code, message, hint } = error
  throw new StackError(code, `${endpoint}: ${message}`, {
    cause: error,
    ...(hint === undefined ? {} : { hint }),
  })
}
