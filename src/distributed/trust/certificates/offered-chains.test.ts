import { expect, it } from 'vitest'
import { derOf, TestAuthority } from '../../../../test/support/trust.ts'
import { EXPLAINED_BYTES_MAX, OfferedChains } from './offered-chains.ts'

const NOW_MS = Date.UTC(2031, 0, 1)
/** The object identifier of ECDSA with SHA-256. */
const ALGORITHM = Buffer.from('2a8648ce3d040302', 'hex')

it("stops decoding a stranger's certificates that follow a copy of a trusted chain", () => {
  const ca = new TestAuthority(() => NOW_MS)
  const copied = derOf(ca.holder('n1').chain)
  const names = Array.from({ length: 100 }, (_, at) => `${'n'.repeat(60)}${at}`)
  const padding = derOf(new TestAuthority(() => NOW_MS, 'other').holder('n1', { names }).chain)[0]!
  // Only the costly decoder refuses this one, so it shows whether that has run.
  const marked = Buffer.from(padding)
  marked[marked.lastIndexOf(ALGORITHM) + ALGORITHM.length - 1] = 3
  const chains = new OfferedChains()
  const pathWith = (last: Uint8Array, nowMs: number) =>
    chains.buildPath([...copied, last], ca.root.chain, nowMs)
  for (let bytes = 0; bytes <= EXPLAINED_BYTES_MAX; bytes += padding.length) pathWith(padding, NOW_MS)
  expect(pathWith(marked, NOW_MS)).toHaveLength(3)
  expect(() => pathWith(marked, NOW_MS + 1_000)).toThrow(/two different signature algorithms/)
})
