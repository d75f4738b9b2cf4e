import { expect, it } from 'vitest'
import { BACKDATE_MS } from '../../../../../distributed/trust/certificates/issue.ts'
import { CertificateRotation, type Validity } from './rotation.ts'

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS

const issuedAt = (ms: number): Validity => ({ fromMs: ms - BACKDATE_MS, untilMs: ms + DAY_MS })

/** Renews for some days. Errors are in hours. @returns the first hour at which the peer refuses the node, or null */
function firstRefusal(share: number, own: number, authority: number, peer: number, days = 4): number | null {
  const succession = new CertificateRotation(share)
  let current = issuedAt(0)
  let next: Validity | null = null
  for (let nowMs = 6 * HOUR_MS; nowMs < days * DAY_MS; nowMs += succession.reviewMs(current, next)) {
    const clocks = { ownMs: nowMs + own * HOUR_MS, authorityMs: nowMs + authority * HOUR_MS }
    if (succession.isDue(current, clocks) && (next === null || !succession.isGood(current, next, clocks))) {
      const ordered = issuedAt(clocks.authorityMs)
      if (next === null || !succession.isSooner(current, next, ordered, clocks)) next = ordered
    }
    if (next !== null && succession.isReady(current, next, clocks)) [current, next] = [next, null]
    const peerMs = nowMs + peer * HOUR_MS
    if (peerMs < current.fromMs || peerMs > current.untilMs) return nowMs / HOUR_MS
  }
  return null
}

it.each([
  ['the CA is minutes ahead', 0, 0.1, 0],
  ['the CA is hours ahead', 0, 5, 0],
  ['the CA is most of a lifetime ahead', 0, 17, 0],
  ['the CA is hours behind', 0, -5, 0],
  ['the CA is most of a lifetime behind', 0, -20, 0],
  ['the node is hours ahead', 5, 0, 0],
  ['the node is days ahead', 72, 0, 0],
  ['the node is hours behind', -7, 0, 0],
  ['the node is days behind', -72, 0, 0],
  ['a peer is a tenth of a lifetime behind', 0, 0, -2.4],
  ['a peer is a tenth of a lifetime ahead', 0, 0, 2.4],
  ["the CA's own node is a tenth of a lifetime ahead", 2.4, 2.4, 0],
])('a peer accepts the node throughout its renewals if %s', (_, own, authority, peer) => {
  for (const share of [1 / 2, 2 / 3]) expect(firstRefusal(share, own, authority, peer)).toBeNull()
})

it.each([72, -72])('a node keeps its certificate to the end if the CA is wrong by %i hours', authority => {
  expect(firstRefusal(1 / 2, 0, authority, 0)).toBeGreaterThan(23.9)
})
