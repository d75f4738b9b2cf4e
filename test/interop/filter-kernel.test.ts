/** The same rules and packets in our filter and in the nftables of the kernel. */
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { type DrawnPacket, drawPackets, drawRules } from '../support/inet/filter/drawn.ts'
import { FilteringRouter, ROUTER_ADDRESSES } from '../support/inet/filter/router.ts'
import { seedsOf } from '../support/nightly.ts'

const PACKETS = 500
const EXAMPLES = '/usr/share/doc/nftables/examples'
const SCRIPT = new URL('filter-kernel.py', import.meta.url).pathname
const hasNftables = spawnSync('unshare', ['--net', 'nft', 'add', 'table', 'inet', 'probe']).status === 0

interface Outcome {
  readonly verdicts: readonly string[]
  readonly listing: string
}

function inKernel(rules: string, drawn: readonly DrawnPacket[]): Outcome {
  const packets = drawn.map(({ entry, bytes }) => [entry, Buffer.from(bytes).toString('hex')])
  const input = JSON.stringify({ rules, addresses: ROUTER_ADDRESSES, packets })
  return JSON.parse(
    execFileSync('unshare', ['--net', 'python3', SCRIPT], { input, encoding: 'utf8' }),
  ) as Outcome
}

function inOurs(rules: string, drawn: readonly DrawnPacket[]): Outcome {
  const router = new FilteringRouter(rules)
  const verdicts = drawn.map(({ entry, bytes }) => {
    router.wait(1)
    return router.offer(entry, bytes)
  })
  const { rules: listing } = router.filter.list()
  router.finish()
  return { verdicts, listing }
}

const countsOf = ({ listing }: Outcome): string[] => listing.match(/counter packets \d+ bytes \d+/g) ?? []

function compare(rules: string, forKernel: string, seed: number): Outcome {
  const packets = drawPackets(seed, PACKETS)
  const kernel = inKernel(forKernel, packets)
  const ours = inOurs(rules, packets)
  const shown = ({ verdicts }: Outcome): string[] =>
    packets.map(
      ({ entry, bytes }, i) => `${i} ${entry} ${Buffer.from(bytes).toString('hex')}: ${verdicts[i]}`,
    )
  expect(shown(ours)).toEqual(shown(kernel))
  expect(countsOf(ours)).toEqual(countsOf(kernel))
  expect(inOurs(kernel.listing, packets).verdicts, "the kernel's listing in our filter").toEqual(
    ours.verdicts,
  )
  return ours
}

describe.skipIf(!hasNftables)("the filter and the kernel's nftables", () => {
  for (const seed of seedsOf(16)) {
    const isStateful = seed % 4 !== 1
    it(`seed ${seed}, ${isStateful ? 'stateful' : 'stateless'}: the same verdicts, answers and counters`, () => {
      const rules = drawRules(seed, isStateful)
      // For every other seed, the kernel gets the rules as we list them.
      const { verdicts } = compare(rules, seed % 2 === 0 ? inOurs(rules, []).listing : rules, seed)
      expect(verdicts).toContain('accept')
      expect(verdicts).toContain('drop')
    })
  }

  it.skipIf(!existsSync(EXAMPLES))("Debian's example for a workstation: the same verdicts", () => {
    const rules = readFileSync(`${EXAMPLES}/workstation.nft`, 'utf8')
    compare(rules, rules, 0)
  })
})
