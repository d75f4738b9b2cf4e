/** The event `iperf` between a kernel host and a stack reports the loss of its link, with each version of iperf3. */
import { spawnSync } from 'node:child_process'
import { existsSync, writeFileSync } from 'node:fs'
import { dirname, isAbsolute } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import type { IperfReport } from '../../src/lab/flows/iperf-plan.ts'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { IPERF3_VERSIONS } from '../support/iperf/versions.ts'
import { temporaryState } from './host-state.ts'

const CLI = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
const lacks =
  missing('shim', 'namespaces') ||
  (existsSync(CLI) ? '' : 'dist is not built') ||
  (findProgram(['iperf3']) && findProgram(['nft']) ? '' : 'iperf3 or nft is missing')

/** The kernel host drops the third and the fifth datagram of each test: too few to show in the bytes alone. */
const CHOSEN = 'udp length > 1000 @th,128,32 { 3, 5 } drop'
const RULES = `table netdev t {
  chain in { type filter hook ingress device eth0 priority 0; ${CHOSEN}; }
  chain out { type filter hook egress device eth0 priority 0; ${CHOSEN}; }
}
`
const DATAGRAM_BYTES_MAX = 1_472
const labWith = (rules: string): string => `version: 1
name: pniperf3
nodes: { a: { kind: linux, exec: [nft -f ${rules}] }, b: {} }
links: [a -- b]
events:
  - at 0s: iperf a b udp=yes rate=500kbit for=1s
  - at 0s: iperf b a udp=yes rate=500kbit for=1s
`

for (const { title, program, reason: absent } of IPERF3_VERSIONS) {
  const reason = lacks || absent
  it.skipIf(reason !== '')(
    titleWithSkipReason(`${title}: a small loss is reported, in both roles`, reason),
    () => {
      const state = temporaryState()
      const PATH = `${isAbsolute(program) ? `${dirname(program)}:` : ''}${process.env['PATH']}`
      const env = { ...process.env, PATH, PUTNEXT_STATE_DIR: `${state.path}/s` }
      const lab = (line: string) =>
        spawnSync(process.execPath, [CLI, 'lab', ...line.split(' ')], {
          cwd: state.path,
          env,
          encoding: 'utf8',
        })
      try {
        writeFileSync(`${state.path}/rules.nft`, RULES)
        writeFileSync(`${state.path}/lab.yaml`, labWith(`${state.path}/rules.nft`))
        const { stdout } = lab('up --play --mode netns lab.yaml --json')
        const reports: IperfReport[] = JSON.parse(stdout).result.iperf
        expect(reports).toMatchObject([{ failed: null }, { failed: null }])
        // On a busy machine, the last datagrams may be missed too.
        for (const { lostPercent, sent } of reports)
          expect(Math.round(((lostPercent! / 100) * sent!) / DATAGRAM_BYTES_MAX)).toBeGreaterThanOrEqual(2)
      } finally {
        lab('prune --all')
        state.remove()
      }
    },
  )
}
