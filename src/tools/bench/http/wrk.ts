/** Runs wrk(1), the standard load generator for HTTP/1.1 servers. */
import { once } from 'node:events'
import { StackError } from '../../../stack/base/errors.ts'
import { findProgram } from '../../../stack/host/privilege.ts'
import { type LoadTimes, TIMEOUT_MS } from '../harness/harness.ts'
import { unlessStarved } from '../harness/loads.ts'
import { type PeerSite, spawnIn } from '../harness/peers.ts'

/** How long before the end of a load wrk gets its signal, in ms. */
const EARLY_MS = 30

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
  peerSite: PeerSite,
  url: string,
  connections: number,
  { seconds, warmupSeconds, isTrial, signal }: LoadTimes,
): Promise<number> {
  const args = ['-t', '1', '-c', String(connections), url]
  // In parts, since V8 drops compiled code when the first connections end.
  for (let left = warmupSeconds; left > 0; left--) await wrkOutput(peerSite, args, Math.min(1, left), signal)
  // A cold server may answer nothing in a part of a second.
  const text = await wrkOutput(peerSite, args, warmupSeconds > 0 ? seconds : Math.ceil(seconds), signal)
  return unlessStarved(parseWrk(text), { seconds, warmupSeconds, isTrial }).perSecond
}

/** wrk accepts only whole seconds. But once it has printed a line, SIGINT makes it report at the next tenth. */
async function wrkOutput(
  peerSite: PeerSite,
  args: readonly string[],
  seconds: number,
  signal: AbortSignal | undefined,
): Promise<string> {
  const child = spawnIn(peerSite, 'stdbuf', ['-oL', 'wrk', '-d', `${Math.ceil(seconds)}s`, ...args], {
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: Math.ceil(seconds) * 1_000 + TIMEOUT_MS,
    killSignal: 'SIGKILL',
    signal,
  })
  let text = ''
  let timer: NodeJS.Timeout | undefined
  const take = (chunk: Buffer): void => {
    text += String(chunk)
    timer ??= setTimeout(() => child.kill('SIGINT'), Math.max(EARLY_MS, seconds * 1_000 - EARLY_MS))
  }
  child.stdout!.on('data', take)
  child.stderr!.on('data', take)
  await once(child, 'close').finally(() => clearTimeout(timer))
  return text
}

/** @param text - the output of wrk @throws StackError `ERR_HOST` if requests failed, or the text is not wrk output */
export function parseWrk(text: string): { calls: number; perSecond: number } {
  const calls = Number(/(\d+) requests in /.exec(text)?.[1])
  const perSecond = Number(/^Requests\/sec:\s+([\d.]+)$/m.exec(text)?.[1])
  const failed = /^\s*(?:Socket errors|Non-2xx or 3xx responses):.*$/m.exec(text)?.[0].trim()
  if (failed === undefined && perSecond >= 0) return { calls, perSecond }
  throw new StackError('ERR_HOST', `wrk: ${failed ?? (text.trim().slice(-500) || 'it said nothing')}`)
}
