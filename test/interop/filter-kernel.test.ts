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
  return ours
}

describe.skipIf(!hasNftables)("the filter and the kernel's nftables", () => {
  for (const seed of seedsOf(16)) {
    const isStateful = seed % 4 !== 1
    it(`seed ${seed}, ${isStateful ? 'stateful' : 'stateless'}: the same verdicts, answers and counters`, () => {
      const drawn = drawRules(seed, isStateful)
      // For one seed in four, both get the rules as nft lists them.
      const rules = seed % 4 === 3 ? inKernel(drawn, []).listing : drawn
      // For every other seed, the kernel gets the rules as we list them.
      const { verdicts } = compare(rules, seed % 2 === 0 ? inOurs(rules, []).listing : rules, seed)
      expect(verdicts).toContain('accept')
      expect(verdicts).toContain('drop')
    })
  }

  it('limits, meters and dynamic sets: the same verdicts', () => {
    const rules = `table inet t {
      set seen { type ipv4_addr . inet_service; flags dynamic; }
      set rates { type ipv6_addr; flags dynamic,timeout; timeout 1d; }
      limit shared { rate 1/day burst 20 packets; }
      chain limited {
        ip saddr . udp dport @seen counter delete @seen { ip saddr . udp dport } drop
        add @seen { ip saddr . udp dport } counter accept
        ct state new update @rates { ip6 saddr limit rate over 1/day burst 2 packets } counter reject
        meter each { ip saddr limit rate 1/day burst 3 packets } counter accept
        meta length > 80 limit rate over 1 kbytes/day burst 500 bytes counter drop
        tcp flags fin limit name "shared" counter drop
      }
      chain i { type filter hook input priority 0; jump limited; }
      chain f { type filter hook forward priority 0; jump limited; }
    }`
    expect(countsOf(compare(rules, inOurs(rules, []).listing, 0)).join()).not.toContain('packets 0 ')
  })

  it.skipIf(!existsSync(EXAMPLES))("Debian's example for a workstation: the same verdicts", () => {
    const rules = readFileSync(`${EXAMPLES}/workstation.nft`, 'utf8')
    compare(rules, rules, 0)
  })
})
