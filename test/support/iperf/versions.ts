/** The versions of iperf3 that the tests talk to: the system's, and two newer ones from scripts/install-peers. */
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

export interface Iperf3 {
  readonly title: string
  readonly program: string
  /** Why it cannot run; empty if it can. */
  readonly reason: string
}

function ofDebian(suite: string): Iperf3 {
  const program = fileURLToPath(new URL(`../../../build/peers/iperf3/${suite}/bin/iperf3`, import.meta.url))
  const reason = existsSync(program) ? '' : 'scripts/install-peers could not bring it'
  return { title: `iperf3 of Debian ${suite}`, program, reason }
}

export const IPERF3_VERSIONS: readonly Iperf3[] = [
  { title: 'iperf3 of this system', program: 'iperf3', reason: '' },
  ofDebian('trixie'),
  ofDebian('forky'),
]
