/**
 * Echo requests through the node's own stack. POST /ping sends a series and streams each result as a JSON line. POST
 * /reach pings many addresses.
 */

import { setMaxListeners } from 'node:events'
import type { StackError } from '../../stack/base/errors.ts'
import type { ControlContext } from './context.ts'
import { pingSeries } from './ping-statistics.ts'
import type { PingRequest, ReachRequest } from './requests.ts'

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
