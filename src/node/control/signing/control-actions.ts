/** Describes a request of the control port for the audit log. The command that signs it and the node do this alike. */

import type { AuditAction } from '../../../stack/transport/audit.ts'
import type { RpcOptions } from '../rpc-messages.ts'
import { factsOf, namesOf } from './audit-details.ts'

/** A request that may change something. @sealed */
export interface ControlCall {
  readonly method: string
  /** Path and query. */
  readonly target: string
  readonly body: string
}

/**
 * Describes a request to `/rpc` by decoding the call's arguments, which needs the protocols of the features.
 * @param otherwise - the action for a call of an unknown program
 * @returns null if the call changes nothing
 */
export type RpcDescriber = (request: RpcOptions, otherwise: AuditAction) => AuditAction | null

export type RpcDescriberLoader = () => Promise<RpcDescriber>

/** Fields of requests that hold no secret. Options of modules may, so only their names are shown. */
const FACTS = new Set(
  'op name target reason stream module below onFault command file allowOlder link backend of weight directory path id role direction filter commands source replace matches address port to toPort accept program version procedure'.split(
    ' ',
  ),
)
/** Requests that change nothing, although they are posted. */
const PROBES = ['/ping', '/reach']

export const contentOf = ({ method, target, body }: ControlCall): string => `${method} ${target}\n${body}`

/** @returns null if the request changes nothing */
export function controlAction({ target, body }: ControlCall, describeRpc: RpcDescriber): AuditAction | null {
  const { pathname, searchParams } = new URL(target, 'http://node')
  if (PROBES.includes(pathname)) return null
  const fields = body === '' ? Object.fromEntries(searchParams) : JSON.parse(body)
  const names = namesOf(fields?.options ?? fields?.impair)
  const detail = { ...factsOf(fields, FACTS), ...(names.length === 0 ? {} : { options: names }) }
  const action = { action: `control${pathname.replaceAll('/', '.')}`, detail }
  return pathname === '/rpc' ? describeRpc(fields, action) : action
}
