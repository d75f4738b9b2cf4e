/** The same rules and packets in our filter and in the nftables of the kernel. */

import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { ruleSetText } from '../../src/stack/inet/filter/rules/print.ts'
import { readCommands } from '../../src/stack/inet/filter/rules/read-commands.ts'
import { type DrawnPacket, drawFragments, drawPackets, drawRules } from '../support/inet/filter/drawn.ts'
import { FilteringRouter, ROUTER_ADDRESSES } from '../support/inet/filter/router.ts'
import { SPELLINGS } from '../support/inet/filter/samples.ts'
import { seedsOf } from '../support/run-size.ts'

const PACKETS = 500
const EXAMPLES = '/usr/share/doc/nftables/examples'
const SCRIPT = fileURLToPath(new URL('filter-kernel.py', import.meta.url))
const hasNftables = spawnSync('unshare', ['--net', 'nft', 'add', 'table', 'inet', 'probe']).status === 0

const NEXT_HEADERS = `table ip6 headers { chain f {
  type filter hook forward priority -100; ip6 nexthdr { tcp, udp } counter; ip6 nexthdr ipv6-frag counter
}; }\n`
const STATES = `table inet states { chain i {
  type filter hook input priority -100; ${['new', 'established', 'related', 'invalid'].map(state => `ct state ${state} counter`).join('; ')}
}; }\n`

interface Outcome {
  readonly verdicts: readonly string[]
  readonly listing: string
}

function inKernel(rules: string, drawn: readonly DrawnPacket[]): Outcome {
  const packets = drawn.map(({ entry, bytes, fragments = [bytes] }) => [
    entry,
    fragments.map(one => Buffer.from(one).toString('hex')),
  ])
  const input = JSON.stringify({ rules, addresses: ROUTER_ADDRESSES, packets })
  return JSON.parse(
    execFileSync('unshare', ['--net', 'python3', SCRIPT], { input, encoding: 'utf8' }),
  ) as Outcome
}

function inOurs(rules: string, drawn: readonly DrawnPacket[]): Outcome {
  const router = new FilteringRouter(rules)
  const verdicts = drawn.map(({ entry, bytes, fragments = [bytes] }) => {
    router.wait(1)
    let forwarded = 0
    const all = fragments.map(fragment => {
      const verdict = router.offer(entry, fragment)
      if (verdict === 'accept') forwarded += router.sent.length
      return verdict
    })
    if (forwarded > 0 && forwarded !== fragments.length)
      return `${forwarded} of ${fragments.length} fragments`
    return all.find(verdict => verdict !== 'drop') ?? 'drop'
  })
  const { rules: listing } = router.filter.list()
  router.finish()
  return { verdicts, listing }
}

/** nft's listing is a normal form: two texts that mean the same get the same one. */
function listedByNft(input: string): string {
  const script = 'ip tuntap add a0 mode tun && nft -f - && nft list ruleset'
  const listing = execFileSync('unshare', ['--net', 'sh', '-c', script], { input, encoding: 'utf8' })
  // nft keeps the braces round an address that was written twice.
  return listing.replace(/\{ ([\da-f.:]+) \}/g, '$1')
}

function compareListings(rules: string): void {
  expect(listedByNft(ruleSetText(readCommands(rules, 'f').rules, 0, false))).toBe(listedByNft(rules))
}

const countsOf = ({ listing }: Outcome): string[] => listing.match(/counter packets \d+ bytes \d+/g) ?? []

function compare(rules: string, forKernel: string, packets: readonly DrawnPacket[]): Outcome {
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

describe.skipIf(!hasNftables)(
  titleWithSkipReason("the filter and the kernel's nftables", !hasNftables ? 'no nftables' : ''),
  () => {
    for (const seed of seedsOf(16)) {
      const isStateful = seed % 4 !== 1
      it(`seed ${seed}, ${isStateful ? 'stateful' : 'stateless'}: the same verdicts, answers and counters`, () => {
        const drawn = drawRules(seed, isStateful)
        // For one seed in four, both get the rules as nft lists them.
        const rules = seed % 4 === 3 ? inKernel(drawn, []).listing : drawn
        // For every other seed, the kernel gets the rules as we list them.
        const { verdicts } = compare(
          rules,
          seed % 2 === 0 ? inOurs(rules, []).listing : rules,
          drawPackets(seed, PACKETS),
        )
        expect(verdicts).toContain('accept')
        expect(verdicts).toContain('drop')
      })
    }

    for (const seed of seedsOf(8))
      it(`seed ${seed}, fragments: the same verdicts, answers and counters`, () => {
        // Only rules that read a length make a first fragment wait for the last.
        const drawn = drawRules(seed, true)
        const rules = NEXT_HEADERS + (seed % 2 === 0 ? drawn : drawn.replace(/^.*length.*$/gm, ''))
        const packets = drawFragments(seed, drawPackets(seed, PACKETS))
        const { verdicts } = compare(rules, rules, packets)
        const ofFragments = verdicts.filter((_, i) => (packets[i]!.fragments?.length ?? 1) > 1)
        expect(ofFragments).toContain('accept')
        expect(ofFragments.some(verdict => verdict !== 'accept')).toBe(true)
      })

    for (const seed of seedsOf(4))
      it(`seed ${seed}, the loopback: the same verdicts and counters`, () => {
        // In Linux, a packet from the loopback has its state even before the priority of connection tracking.
        const rules =
          STATES +
          drawRules(seed, true)
            .replaceAll('prerouting priority -300', 'prerouting priority 1')
            .replaceAll('policy drop', 'policy accept')
        expect(compare(rules, rules, drawPackets(seed, PACKETS, true)).verdicts).toContain('accept')
      })

    it('the loopback, without a rule that drops: the same states', () => {
      expect(countsOf(compare(STATES, STATES, drawPackets(0, PACKETS, true))).join()).not.toContain(
        'packets 0 ',
      )
    })

    for (const seed of seedsOf(8))
      it(`seed ${seed}: nft lists our listing as it lists the file`, () =>
        compareListings(drawRules(seed, true)))

    it('rarer spellings: nft lists our listing as it lists the file', () => {
      for (const [text] of SPELLINGS) compareListings(text)
    })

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
      expect(
        countsOf(compare(rules, inOurs(rules, []).listing, drawPackets(0, PACKETS))).join(),
      ).not.toContain('packets 0 ')
    })

    it.skipIf(!existsSync(EXAMPLES))(
      titleWithSkipReason(
        "Debian's example for a workstation: the same verdicts",
        !existsSync(EXAMPLES) ? 'no examples of nftables' : '',
      ),
      () => {
        const rules = readFileSync(`${EXAMPLES}/workstation.nft`, 'utf8')
        compare(rules, rules, drawPackets(0, PACKETS))
      },
    )
  },
)
