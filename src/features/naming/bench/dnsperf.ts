/** Runs dnsperf(1), the standard load generator for DNS servers. */
import { StackError } from '../../../stack/base/errors.ts'
import { findProgram } from '../../../stack/host/privilege.ts'
import { type LoadTimes, TIMEOUT_MS } from '../../../tools/bench/harness/harness.ts'
import { unlessStarved } from '../../../tools/bench/harness/loads.ts'
import { outputIn, type PeerSite } from '../../../tools/bench/harness/peers.ts'

/** @throws StackError `ERR_NOT_FOUND`, with installation instructions, if dnsperf is missing */
export function requireDnsperf(): void {
  if (findProgram(['dnsperf']) !== null) return
  throw new StackError('ERR_NOT_FOUND', 'the queries come from dnsperf(1), which is not installed', {
    hint: 'apt-get install dnsperf, or "putnext bench names watchers" for the scenarios that do not need it',
  })
}

/** @param queries - path of a file with one name and type per line @returns answered queries per second */
export async function runDnsperf(
  site: PeerSite,
  server: string,
  queries: string,
  { seconds, isTrial, signal }: Omit<LoadTimes, 'warmupSeconds'>,
): Promise<number> {
  const args = ['-s', server, '-d', queries, '-l', String(seconds)]
  const text = await outputIn(site, 'dnsperf', args, seconds * 1_000 + TIMEOUT_MS, signal)
  return unlessStarved(parseDnsperf(text), { seconds, warmupSeconds: 0, isTrial }).perSecond
}

/**
 * @param text - the output of dnsperf
 * @throws StackError `ERR_HOST` if a query got an unexpected answer, or the text is not dnsperf output
 */
export function parseDnsperf(text: string): { calls: number; perSecond: number } {
  const calls = Number(/Queries completed:\s+(\d+)/.exec(text)?.[1])
  const perSecond = Number(/^\s*Queries per second:\s+([\d.]+)$/m.exec(text)?.[1])
  const codes = /^\s*Response codes:[ \t]*(.*)$/m.exec(text)?.[1] ?? ''
  if (calls === 0 || /^NOERROR \d+ \(100\.00%\)$/.test(codes)) return { calls, perSecond }
  throw new StackError('ERR_HOST', `dnsperf: ${codes || text.trim().slice(-500) || 'it said nothing'}`)
}
