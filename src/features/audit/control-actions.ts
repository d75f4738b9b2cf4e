/** Describes a request of the control port for the audit log. The command that signs it and the node do this alike. */

import { factsOf, namesOf } from '../../distributed/trust/audit/audit-details.ts'
import { actionOfBytes } from '../../distributed/trust/audit/audited-calls.ts'
import type { ControlCall } from '../../node/control/change-signer.ts'
import type { AuditAction } from '../../stack/transport/audit.ts'
import { knownCall } from './calls.ts'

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
export function controlAction({ target, body }: ControlCall): AuditAction | null {
  const { pathname, searchParams } = new URL(target, 'http://node')
  if (PROBES.includes(pathname)) return null
  const fields = body === '' ? Object.fromEntries(searchParams) : JSON.parse(body)
  const names = namesOf(fields?.options ?? fields?.impair)
  const detail = { ...factsOf(fields, FACTS), ...(names.length === 0 ? {} : { options: names }) }
  const action = { action: `control${pathname.replaceAll('/', '.')}`, detail }
  return pathname === '/rpc' ? callAction(fields, action) : action
}

/** Commands reach the store and jobs through the node, so their signature can cover the very change. */
function callAction(
  {
    address,
    program,
    version,
    procedure = 0,
    args = '',
  }: { address: string; program: number; version: number; procedure?: number; args?: string },
  otherwise: AuditAction,
): AuditAction | null {
  if (procedure === 0) return null
  const call = knownCall({ program, version, procedure })
  if (call === undefined) return otherwise
  try {
    const found = actionOfBytes(call, Buffer.from(args, 'base64'))
    return found === null ? null : { action: found.action, detail: { ...found.detail, via: address } }
  } catch {
    // The server will refuse these arguments too.
    return otherwise
  }
}
