/** Mistakes planted in the example transport: each must break the rule that is meant to find it. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { transportCompliance } from 'putnext/testing'
import { afterAll, expect, it } from 'vitest'
import { untyped } from '../../scripts/project/build/untyped.mjs'
import { PACKAGE_ROOT } from '../../src/stack/host/package-path.ts'

const EXAMPLE = untyped(readFileSync(`${PACKAGE_ROOT}docs/examples/modules/selective-repeat.ts`, 'utf8'))
// Within the package, so that the variants can import it by name.
mkdirSync(`${PACKAGE_ROOT}build`, { recursive: true })
const folder = mkdtempSync(`${PACKAGE_ROOT}build/transport-faults-`)
afterAll(() => rmSync(folder, { recursive: true }))

const WRONG_BYTE = /at offset \d+, the \w+ read a byte that was not written there/
const STALL = /waited in vain for all data/

const MISTAKES: [rule: string, right: string, wrong: string, report: RegExp][] = [
  ['order', 'distance > 0 || !deliver', '!deliver', WRONG_BYTE],
  ['loss', 'slot.tries++', 'if (slot.tries++ > 0 && slot.kind === DATA) return', STALL],
  ['single loss', 'slot.tries++', 'if (slot.tries++ > 0 && slot.kind === FIN) return', /with packet \d+ of/],
  ['duplicates', 'distance >= 0 &&', '(distance >= 0 || kind === DATA) &&', WRONG_BYTE],
  ['damage', 'checksumAt: CHECKSUM,', '', /not written there|waited in vain/],
  [
    'half-close',
    'finSent && finReceived && oldest === next',
    'finSent && oldest === next && (finReceived || next < 5)',
    STALL,
  ],
  ['close', 'if (oldest === next) return', 'if (oldest === next || c.writeEnded) return', STALL],
  ['reset', 'send(RESET, 0)', '{}', /to end as "ERR_CONN_RESET"/],
  ['back pressure', '!c.deliver(data)) return false', '!c.deliver(data)) {}', /the writer was not stopped/],
  ['back pressure', '(!isAcked || number === oldest)', '!isAcked', STALL],
  [
    'refusal',
    'return header.getUint8(KIND) !== RESET',
    'return false',
    /"ERR_CONN_REFUSED".*\n.*ERR_TIMED_OUT/,
  ],
  ['dead peer', "return c.end('timed-out')", '{}', /to end as "ERR_TIMED_OUT"/],
  [
    'several connections',
    '[makeWindow(), makeWindow()]',
    '(c.runtime.windows ??= [makeWindow(), makeWindow()])',
    /./,
  ],
  ['small MTU', 'c.take(c.payloadMax)', 'c.take(1_200)', /larger than the path MTU/],
  [
    'IPv6',
    'c.take(c.payloadMax)',
    'c.take(c.payloadMax + (c.local.family === 6 ? 20 : 0))',
    /larger than the path MTU/,
  ],
  ['reset', 'send(RESET, 0)', '(c.runtime.arena.take(1), send(RESET, 0))', /block/],
  ['long connection', 'c.free(slotOf(sent, oldest++).data)', 'oldest++', /call c\.free/],
  ['long connection', 'c.free(slot.data)', '', /call c\.free/],
]

it.each(MISTAKES.map((mistake, i) => [...mistake, i] as const))(
  '%s: "%s" becomes "%s"',
  async (rule, right, wrong, report, i) => {
    expect(EXAMPLE).toContain(right)
    writeFileSync(`${folder}/${i}.mjs`, EXAMPLE.replace(right, wrong))
    const cases = transportCompliance((await import(`${folder}/${i}.mjs`)).selectiveRepeat)
    // A plain transfer does not show the mistake.
    cases[0]!.run()
    const broken = cases.findIndex(({ name }) => name.startsWith(`${rule}:`))
    expect(cases[broken]!.run).toThrow(
      new RegExp(`(${report.source}).*to repeat it: .*seed: 1.*\\[${broken}]`, 's'),
    )
  },
)

it('names established() if a connection never opens', async () => {
  writeFileSync(`${folder}/closed.mjs`, EXAMPLE.replace('c.established()', '{}'))
  const [transfer] = transportCompliance((await import(`${folder}/closed.mjs`)).selectiveRepeat)
  expect(transfer!.run).toThrow('must call c.established()')
})
