/** Runs wrk(1), the standard load generator for HTTP/1.1 servers. */
import { StackError } from '../../../stack/base/errors.ts'
import { findProgram } from '../../../stack/host/privilege.ts'
import { type LoadTimes, PATIENCE_MS } from '../harness/harness.ts'
import { outputIn, type PeerSite } from '../harness/peers.ts'

/** @throws StackError `ERR_NOT_FOUND`, with installation instructions, if wrk is missing */
export function requireWrk(): void {
  if (findProgram(['wrk']) !== null) return
  throw new StackError('ERR_NOT_FOUND', 'the requests of HTTP/1.1 come from wrk(1), which is not installed', {
    hint: 'apt-get install wrk, or "putnext bench http http2 grpc" for the scenarios that do not need it',
  })
}

/**
 * Warms up, then measures. @returns answered requests per second @throws StackError `ERR_HOST` if any request failed
 */
export async function runWrk(
  place: PeerSite,
  url: string,
  connections: number,
  { seconds, warmupSeconds, signal }: LoadTimes,
): Promise<number> {
  const run = async (duration: number): Promise<number> => {
    // wrk accepts only whole seconds.
    const whole = Math.max(1, Math.ceil(duration))
    const args = ['-t', '1', '-c', String(connections), '-d', `${whole}s`, url]
    return parseWrk(await outputIn(place, 'wrk', args, whole * 1_000 + PATIENCE_MS, signal))
  }
  if (warmupSeconds > 0) await run(warmupSeconds)
  return run(seconds)
}

/** @param text - the output of wrk @throws StackError `ERR_HOST` if requests failed, or the text is not wrk output */
export function parseWrk(text: string): number {
  const perSecond = Number(/^Requests\/sec:\s+([\d.]+)$/m.exec(text)?.[1])
  const failed = /^\s*(?:Socket errors|Non-2xx or 3xx responses):.*$/m.exec(text)?.[0].trim()
  if (failed === undefined && perSecond > 0) return perSecond
  throw new StackError('ERR_HOST', `wrk: ${failed ?? (text.trim().slice(-500) || 'it said nothing')}`)
}
