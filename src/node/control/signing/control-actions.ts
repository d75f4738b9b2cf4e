/**
 * Describes a request for the audit log. The command that signs it and the node do this alike. Fields are chosen by name,
 * so a new one stays out of the log.
 */

import type { AuditAction, AuditDetail } from '../../../stack/transport/audit.ts'
import type { RpcOptions } from '../rpc-messages.ts'

const TEXT_MAX = 256
const FIELDS_MAX = 32
/** Largest number of written keys that one entry lists; further ones are counted. */
const WRITES_MAX = 1_024

const isStructure = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !ArrayBuffer.isView(value)

export const shortText = (text: string): string =>
  text.length <= TEXT_MAX ? text : `${text.slice(0, TEXT_MAX)}...`

/** A text, number or truth value in a form for JSON; undefined for anything else. */
function toScalar(value: unknown): string | number | boolean | undefined {
  if (typeof value === 'string') return shortText(value)
  if (typeof value === 'bigint') return `${value}`
  return typeof value === 'number' || typeof value === 'boolean' ? value : undefined
}

/**
 * The fields with these names, and the same of the structures below them.
 * @param depth - levels of structures to look into
 */
export function pickFields(value: unknown, names: ReadonlySet<string>, depth = 0): AuditDetail {
  if (!isStructure(value)) return toScalar(value) === undefined ? {} : { value: toScalar(value) }
  const fields = Object.entries(value).flatMap(([name, inner]): [string, unknown][] => {
    if (!isStructure(inner))
      return names.has(name) && (toScalar(inner) ?? '') !== '' ? [[name, toScalar(inner)]] : []
    const below = depth > 0 && !Array.isArray(inner) ? pickFields(inner, names, depth - 1) : {}
    return Object.keys(below).length === 0 ? [] : [[name, below]]
  })
  return Object.fromEntries(fields.slice(0, FIELDS_MAX))
}

/** The names of a structure's fields, without their values. */
export const fieldNames = (value: unknown): string[] =>
  isStructure(value) ? Object.keys(value).slice(0, FIELDS_MAX).map(shortText) : []

/** Keys are bytes; most are UTF-8. */
function formatKey(key: unknown): string {
  const bytes = Buffer.from(String(key).slice(0, 4 * TEXT_MAX + 4), 'latin1')
  const text = bytes.toString()
  return shortText(text.includes('\uFFFD') ? `0x${bytes.toString('hex')}` : text)
}

/**
 * The keys that a request of the store or of etcd may write, from both branches of its transactions.
 * @returns null if it only reads
 */
export function writtenKeys(request: unknown): AuditDetail | null {
  const writes: AuditDetail[] = []
  let count = 0
  const pending: [value: unknown, field: string, isElse: boolean][] = [[request, '', false]]
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    const [value, field, isElse] = next
    if (!isStructure(value)) continue
    const isPut = field === 'put' || field === 'requestPut'
    if (!isPut && field !== 'remove' && field !== 'requestDeleteRange')
      for (const [name, inner] of Object.entries(value).reverse())
        pending.push([inner, name, isElse || name === 'failure'])
    else if (++count <= WRITES_MAX) {
      const end = value['end'] || value['rangeEnd']
      writes.push({
        ...(isPut
          ? { put: formatKey(value['key']), bytes: (value['value'] as Uint8Array).length }
          : { remove: formatKey(value['key']) }),
        ...(end ? { until: formatKey(end) } : {}),
        ...(isElse ? { else: true } : {}),
      })
    }
  }
  return count === 0 ? null : { writes, ...(count > WRITES_MAX ? { more: count - WRITES_MAX } : {}) }
}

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
const PUBLIC_FIELDS = new Set(
  'op name target reason stream module below onFault command file allowOlder link backend of weight directory path id role direction filter commands source replace matches address port to toPort accept program version procedure'.split(
    ' ',
  ),
)
/** Requests that change nothing, although they are posted. */
const PROBES = ['/ping', '/reach']

export const signedContent = ({ method, target, body }: ControlCall): string => `${method} ${target}\n${body}`

/** @returns null if the request changes nothing */
export function controlAction({ target, body }: ControlCall, describeRpc: RpcDescriber): AuditAction | null {
  const { pathname, searchParams } = new URL(target, 'http://node')
  if (PROBES.includes(pathname)) return null
  const fields = body === '' ? Object.fromEntries(searchParams) : JSON.parse(body)
  const names = fieldNames(fields?.options ?? fields?.impair)
  const detail = { ...pickFields(fields, PUBLIC_FIELDS), ...(names.length === 0 ? {} : { options: names }) }
  const action = { action: `control${pathname.replaceAll('/', '.')}`, detail }
  return pathname === '/rpc' ? describeRpc(fields, action) : action
}
