/** Echo requests through the node's own stack. POST /ping: one after another, each result a line of JSON. POST /reach: to many addresses. */

import { setMaxListeners } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import type { StackError } from '../base/errors.ts'
import type { ControlContext } from './control-context.ts'
import type { PingRequest, ReachRequest } from './control-requests.ts'
import type { EchoResult, Network } from './network.ts'
import { PingStatistics, type PingSummary } from './ping-statistics.ts'

/** Sends the requests and reports each result; ends early, with the statistics so far, when `signal` is aborted. */
async function pingSeries(
  network: Network,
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
  // The head goes out with the first result, so that a bad address still gets a status of its own.
  await pingSeries(node.network, body as PingRequest, signal, line => {
    if (!response.headersSent) response.writeHead(200, { 'content-type': 'application/x-ndjson' })
    if (!response.destroyed) response.write(`${JSON.stringify(line)}\n`)
  })
}

/** Most concurrent probes: each may first have to resolve its neighbour, by asking every host on the link. */
const AT_ONCE = 32

/** @returns milliseconds for each address, null without an answer */
export async function postReach({ node, body, signal }: ControlContext): Promise<(number | null)[]> {
  const { addresses, timeoutMs } = body as ReachRequest
  // Each question listens for the end.
  setMaxListeners(0, signal)
  const answers: (number | null)[] = []
  let next = 0
  const ask = async (): Promise<void> => {
    while (next < addresses.length && !signal.aborted) {
      const at = next++
      const question = { address: addresses[at]!, sequence: 1, bytes: 56, timeoutMs, signal }
      const result = await node.network.ping(question).catch((error: StackError) => {
        if (error.code === 'ERR_BAD_ADDRESS') throw error
        // Its way out is full.
        return { kind: 'timeout' } as const
      })
      answers[at] = result.kind === 'reply' ? result.milliseconds : null
    }
  }
  await Promise.all(Array.from({ length: AT_ONCE }, ask))
  return answers
}
