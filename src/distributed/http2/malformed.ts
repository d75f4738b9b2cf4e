/**
 * The rules for the fields of requests, responses and trailers (RFC 9113 §8.1 to §8.3). A message that breaks one is
 * malformed.
 *
 * Spaces around a header's value (RFC 9113 §8.2.1) are refused only in requests, because gRPC servers send error
 * messages with such spaces.
 */
import type { HeaderField } from './header-table.ts'

export type FieldSection = 'request' | 'response' | 'trailers'

/** §8.2.1: visible ASCII without capitals and colons. */
const NAME = /^[\x21-\x39\x3b-\x40\x5b-\x7e]+$/
const BAD_VALUE = /[\0\r\n]/
const BAD_REQUEST_VALUE = /[\0\r\n]|^[ \t]|[ \t]$/
const LENGTH = /^[0-9]{1,15}$/
/** §8.6: there is no status 101. */
const STATUS = /^(?!101)[1-9][0-9]{2}$/
/** §8.2.2 */
const CONNECTION_FIELDS = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'transfer-encoding',
  'upgrade',
])
const PSEUDO_FIELDS: Readonly<Record<FieldSection, readonly string[]>> = {
  request: [':method', ':scheme', ':path', ':authority'],
  response: [':status'],
  trailers: [],
}

/** @returns the first field of this name; empty if there is none */
export function http2Field(fields: readonly HeaderField[], name: string): string {
  for (const field of fields) if (field[0] === name) return field[1]
  return ''
}

export function isMalformed(fields: readonly HeaderField[], section: FieldSection): boolean {
  // gRPC servers send error messages with a trailing space. Accept them, or their status would be lost.
  const badValue = section === 'request' ? BAD_REQUEST_VALUE : BAD_VALUE
  let pseudoSeen = 0
  let hasRegular = false
  let length: string | null = null
  for (const [name, value] of fields) {
    if (badValue.test(value)) return true
    if (name[0] === ':') {
      const index = PSEUDO_FIELDS[section].indexOf(name)
      if (index < 0 || hasRegular || value === '' || (pseudoSeen & (1 << index)) !== 0) return true
      pseudoSeen |= 1 << index
      continue
    }
    hasRegular = true
    if (!NAME.test(name) || CONNECTION_FIELDS.has(name)) return true
    if (name === 'te' && value.toLowerCase() !== 'trailers') return true
    if (name === 'content-length') {
      length ??= value
      if (value !== length || !LENGTH.test(value)) return true
    }
  }
  if (section === 'request') return !hasTarget(fields)
  return section === 'response' && !STATUS.test(http2Field(fields, ':status'))
}

/** Whether a request has valid target pseudo-headers (§8.3.1, and §8.5 for CONNECT). */
function hasTarget(fields: readonly HeaderField[]): boolean {
  const method = http2Field(fields, ':method')
  const scheme = http2Field(fields, ':scheme')
  const path = http2Field(fields, ':path')
  if (method === 'CONNECT') return scheme === '' && path === '' && http2Field(fields, ':authority') !== ''
  if (method === '' || scheme === '' || path === '') return false
  if (scheme !== 'http' && scheme !== 'https') return true
  return path[0] === '/' || (path === '*' && method === 'OPTIONS')
}

/** @param fields - already validated @returns -1 if there is no content-length */
export function parseContentLength(fields: readonly HeaderField[]): number {
  const length = http2Field(fields, 'content-length')
  return length === '' ? -1 : Number(length)
}
