/** The versions of iperf3 that the tests talk to: the system's, and two newer ones from scripts/install-peers. */
import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { releaseOnly } from '../run-size.ts'

export interface Iperf3 {
  readonly title: string
  readonly program: string
  /** Why it cannot run; empty if it can. */
  readonly reason: string
}

/** The newest version that docs/reference/supported.md names. */
const NEWEST_KNOWN = '3.22'

/** Debian's next release gets new versions at any time. One must not fail an unrelated change, so a release tries it. */
function reasonAgainst(program: string): string {
  if (!existsSync(program)) return 'scripts/install-peers could not bring it'
  const [version] = /\d+\.\d+/.exec(execFileSync(program, ['--version'], { encoding: 'utf8' }))!
  const isNew = version.localeCompare(NEWEST_KNOWN, 'en', { numeric: true }) > 0
  return isNew && releaseOnly() ? `${version} is newer than ${NEWEST_KNOWN}: ${releaseOnly()}` : ''
}

function ofDebian(suite: string): Iperf3 {
  const program = fileURLToPath(new URL(`../../../build/peers/iperf3/${suite}/bin/iperf3`, import.meta.url))
  return { title: `iperf3 of Debian ${suite}`, program, reason: reasonAgainst(program) }
}

export const IPERF3_VERSIONS: readonly Iperf3[] = [
  { title: 'iperf3 of this system', program: 'iperf3', reason: '' },
  ofDebian('trixie'),
  ofDebian('forky'),
]
