/**
 * The statements of a signer in the trusted comment: `KEY:VALUE` with tabs between them, as minisign writes its own.
 * The comment has its own format version, `putnext:1`, and a node refuses later formats.
 * A service's signature records only that the file loads, as `check: loads`.
 */

import type { SignedClaims } from '../../../node/base/code-source.ts'

/** Version of the fields that `module sign` writes. */
export const CLAIMS_FORMAT = '1'

const KEYS = ['timestamp', 'putnext', 'file', 'size', 'name', 'version', 'check', 'files'] as const
const VERSION = /^v?(\d{1,15}(?:\.\d{1,15})*)(?:-([\w.-]+))?(?:\+[\w.-]+)?$/

export const isVersion = (text: string): boolean => VERSION.test(text)

export const formatClaims = (claims: SignedClaims): string =>
  KEYS.flatMap(key => (claims[key] === undefined ? [] : `${key}:${claims[key]}`)).join('\t')

/** Ignores other text: users also write free comments. */
export function parseClaims(comment: string): SignedClaims {
  const fields = comment.split('\t')
  return Object.fromEntries(
    KEYS.flatMap(key => {
      const field = fields.find(one => one.startsWith(`${key}:`))
      return field === undefined ? [] : [[key, field.slice(key.length + 1)]]
    }),
  )
}

/**
 * Orders versions as Semantic Versioning does. A missing or malformed version comes before all others. Stored signatures
 * may hold versions that `semver` and `compare-versions` refuse, such as `1.2-rc` and `1.2.3.4.5`.
 */
export function compareVersions(one: string | undefined, other: string | undefined): number {
  const [a, b] = [VERSION.exec(one ?? ''), VERSION.exec(other ?? '')]
  if (a === null || b === null) return Number(a !== null) - Number(b !== null)
  const release = compareParts(a[1]!, b[1]!, '0')
  if (release !== 0) return release
  if (a[2] === undefined || b[2] === undefined) return Number(a[2] === undefined) - Number(b[2] === undefined)
  return compareParts(a[2], b[2], '')
}

/** @param missing - stands for the parts that the shorter text lacks */
function compareParts(one: string, other: string, missing: string): number {
  const [left, right] = [one.split('.'), other.split('.')]
  const rank = (part: string): number => (part === '' ? 0 : /^\d+$/.test(part) ? 1 : 2)
  for (let at = 0; at < Math.max(left.length, right.length); at++) {
    const [a, b] = [left[at] ?? missing, right[at] ?? missing]
    const order = rank(a) - rank(b) || (rank(a) === 1 ? Number(a) - Number(b) : Number(a > b) - Number(a < b))
    if (order !== 0) return Math.sign(order)
  }
  return 0
}
