/**
 * Echo requests through the node's own stack. POST /ping sends a series and streams each result as a JSON line. POST
 * /reach pings many addresses.
 */

import { setMaxListeners } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import type { StackError } from '../../stack/base/errors.ts'
import type { EchoResult, Network } from '../network/network.ts'
import { checkRequest } from './check-request.ts'
import type { ControlContext } from './context.ts'
import { PingStatistics, type PingSummary } from './ping-statistics.ts'
import { type PingRequest, pingRequest, type ReachRequest } from './requests.ts'

/** Adds the defaults. @throws StackError `ERR_BAD_ARGUMENT` */
export const checkPing = (asked: object): PingRequest => checkRequest(pingRequest, asked) as PingRequest

/** Sends the requests and reports each result; ends early, with the statistics so far, when `signal` is aborted. */
export async function pingSeries(
  network: Pick<Network, 'ping'>,
  request: PingRequest,
  signal: AbortSignal,
  report: (line: EchoResult | PingSummary) => void,
): Promise<void> {
  const statistics = new PingStatistics(request.address)
  const { address, bytes, timeoutMs, ttl } = request
  for (let sequence = 1; sequence <= request.count && !signal.aborted; sequence++) {
    const began = performance.now()
    const result = await network.ping({
      address,
      sequence,
      bytes,
      timeoutMs,
      signal,
      ...(ttl === undefined ? {} : { ttl }),
    })
    // A request that was aborted before its timeout does not count as lost.
    if (signal.aborted && result.kind === 'timeout') break
    statistics.add(result)
    report(result)
    const rest = request.intervalMs - (performance.now() - began)
    if (sequence < request.count && rest > 0) await delay(rest, undefined, { signal }).catch(() => {})
  }
  report(statistics.summary())
}

export async function postPing({ node, body, response, signal }: ControlContext): Promise<void> {
  // Send the headers with the first result, so that a bad address can still get an error status.
  await pingSeries(node.network, body as PingRequest, signal, line => {
    if (!response.headersSent) response.writeHead(200, { 'content-type': 'application/x-ndjson' })
    if (!response.destroyed) response.write(`${JSON.stringify(line)}\n`)
  })
}

/** Most concurrent probes: each may first have to resolve its neighbour, by asking every host on the link. */
const AT_ONCE = 32

/** @returns the round-trip time in milliseconds for each address, null where no answer came */
export async function postReach({ node, body, signal }: ControlContext): Promise<(number | null)[]> {
  const { addresses, timeoutMs } = body as ReachRequest
  // Each ping adds an abort listener.
  setMaxListeners(0, signal)
  const answers: (number | null)[] = []
  let next = 0
  const ask = async (): Promise<void> => {
    while (next < addresses.length && !signal.aborted) {
      const at = next++
      const question = { address: addresses[at]!, sequence: 1, bytes: 56, timeoutMs, signal }
      const result = await node.network.ping(question).catch((error: StackError) => {
        if (error.code === 'ERR_BAD_ADDRESS') throw error
        // The outgoing queue is full: count the ping as unanswered.
        return { kind: 'timeout' } as const
      })
      answers[at] = result.kind === 'reply' ? result.milliseconds : null
    }
  }
  await Promise.all(Array.from({ length: AT_ONCE }, ask))
  return answers
}
