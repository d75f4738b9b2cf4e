/** The client endpoints of an etcd cluster's members. */

import { parseAddress } from '../../../../stack/base/address/address.ts'
import { isPort, splitHostPort } from '../../../../stack/base/address/hosts.ts'
import { StackError } from '../../../../stack/base/errors.ts'

export interface EtcdEndpoint {
  /** An IP address. */
  readonly address: string
  readonly port: number
}

const SCHEME = 'etcd://'
const CLIENT_PORT = 2_379
/** Most endpoints of one cluster. */
const ENDPOINTS_MAX = 64

/** @param text - `etcd://10.0.0.5:2379,10.0.0.6:2379` @throws StackError `ERR_BAD_ARGUMENT` */
export function parseEtcdEndpoints(text: string): readonly EtcdEndpoint[] {
  const endpoints = parse(text)
  if (endpoints !== null) return endpoints
  throw new StackError('ERR_BAD_ARGUMENT', `"${text}" does not say where etcd is`, {
    hint: 'write addresses with commas between them: etcd://10.0.0.5:2379,10.0.0.6:2379',
  })
}

export const isEtcdUrl = (text: string): boolean => parse(text) !== null

function parse(text: unknown): readonly EtcdEndpoint[] | null {
  if (typeof text !== 'string' || !text.startsWith(SCHEME)) return null
  const endpoints = text.slice(SCHEME.length).split(',').map(parseEndpoint)
  const known = endpoints.filter(endpoint => endpoint !== null)
  return known.length === endpoints.length && known.length <= ENDPOINTS_MAX ? known : null
}

function parseEndpoint(text: string): EtcdEndpoint | null {
  const [address = '', given = CLIENT_PORT] = splitHostPort(text.trim().replace(/\/$/, ''))
  const port = Number(given)
  return parseAddress(address) === null || !isPort(port) ? null : { address, port }
}
