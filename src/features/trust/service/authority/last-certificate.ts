/**
 * Decides whether a node's certificate is its last. An older one with the same key, groups and names counts as well: a
 * node whose files are read-only presents its first certificate after each start.
 */
import { createHash } from 'node:crypto'
import { type Certificate, identityOf } from '../../../../distributed/trust/certificates/certificate.ts'
import { BACKDATE_MS } from '../../../../distributed/trust/certificates/issue.ts'
import type { AuthorityRecords, CertificateRecord, NodeRecord } from './records.ts'

/** Most replaced keys that are remembered for a node. Earlier ones are recognized by their certificates' age. */
const REPLACED_MAX = 16

function contentOf(certificate: Certificate): string {
  const { keyHash, dnsNames, addresses } = certificate
  const lists = [identityOf(certificate).groups, dnsNames, addresses].map(list => list.toSorted())
  return createHash('sha256')
    .update(JSON.stringify([keyHash, lists]))
    .digest('base64')
}

export function isReplaced(records: AuthorityRecords, certificate: Certificate, nowMs: number): boolean {
  const { name, groups, untilMs } = identityOf(certificate)
  const [node, content] = [records.nodes.get(name), contentOf(certificate)]
  if (node === undefined) {
    // Tables of 0.3.0 have no keys, until the node starts or renews.
    const last = records.certificatesOf('node', name).at(-1)
    return untilMs < Math.min(nowMs, last?.untilMs ?? 0) && groups.some(one => !last!.groups.includes(one))
  }
  if (node.content === content) return false
  // Age alone does not decide: the old key may have renewed after its replacement was issued by hand.
  const issuedMs = certificate.fromMs + BACKDATE_MS
  return issuedMs < node.sinceMs || node.replaced.some(one => one.content === content && issuedMs <= one.atMs)
}

/** Makes a certificate the node's last. @returns whether it replaces another key, or other groups or names */
export function recordAsLast(records: AuthorityRecords, certificate: Certificate, nowMs: number): boolean {
  const { name } = identityOf(certificate)
  const [node, content] = [records.nodes.get(name), contentOf(certificate)]
  const issuedMs = certificate.fromMs + BACKDATE_MS
  const latestMs = Math.max(issuedMs, node?.latestMs ?? 0)
  if (node?.content === content) {
    const earliestMs = Math.min(issuedMs, node.earliestMs ?? issuedMs)
    if (earliestMs !== node.earliestMs || latestMs !== node.latestMs) records.changes++
    records.nodes.set(name, { ...node, earliestMs, latestMs })
    return false
  }
  const atMs = Math.max(nowMs, node?.latestMs ?? 0)
  const replaced = node === undefined ? [] : [...node.replaced, { content: node.content, atMs }]
  records.nodes.set(name, {
    ...{ name, content, sinceMs: Math.min(issuedMs, nowMs), replaced: replaced.slice(-REPLACED_MAX) },
    ...{ earliestMs: issuedMs, latestMs },
  })
  records.changes++
  return node !== undefined
}

/** Marks a certificate as revoked at `atMs`. */
export function recordAsRevoked(
  { nodes }: AuthorityRecords,
  record: CertificateRecord,
  atMs: number,
  reason: number,
): void {
  record.revoked = { atMs, reason }
  const node = record.kind === 'node' ? nodes.get(record.name) : undefined
  if (node === undefined) return
  nodes.set(node.name, { ...node, earliestMs: undefined })
  const { latestMs = atMs } = node
  // A list rounds its times down to a second.
  if (latestMs > atMs) record.coversMs = latestMs + 1_000
}

/**
 * The time of a node's revocation in the list. Peers refuse all its certificates that were issued before that time, so
 * it must lie after the revoked ones and before those of a later join, whatever the clock said at each.
 * @param rejoined - the node's record, if it has been admitted again
 */
export const listedTimeOf = (
  { revoked, coversMs }: CertificateRecord,
  rejoined: NodeRecord | undefined,
): number => Math.min(coversMs ?? revoked!.atMs, rejoined?.earliestMs ?? Number.POSITIVE_INFINITY)

/** The revocation that covers a node's certificate which is not in the table, or null. */
export function revocationByName(
  records: AuthorityRecords,
  certificate: Certificate,
): CertificateRecord['revoked'] {
  const { name } = identityOf(certificate)
  const [node, issuedMs] = [records.nodes.get(name), certificate.fromMs + BACKDATE_MS]
  const all = records.certificatesOf('node', name).map(({ revoked }) => revoked)
  // For the node's last key, the order of events is known without comparing two readings of the clock.
  if (node?.content === contentOf(certificate)) {
    const { earliestMs = Number.POSITIVE_INFINITY, latestMs = 0 } = node
    const isAdmitted = all.includes(null)
    if (isAdmitted && issuedMs >= earliestMs) return null
    if (!isAdmitted && issuedMs <= latestMs) return all.at(-1) ?? null
  }
  return all.find(revoked => revoked !== null && revoked.atMs >= issuedMs) ?? null
}
