/**
 * Echo requests through the node's own stack. POST /ping sends a series and streams each result as a JSON line. POST
 * /reach pings many addresses.
 * With `series: {name, sequence}`, POST /reach also reports late replies to earlier requests of that name, each as
 * `{sequence, milliseconds}`.
 */

import { setMaxListeners } from 'node:events'
import { BoundedMap } from '../../stack/base/bounded-map.ts'
import type { StackError } from '../../stack/base/errors.ts'
import type { LateReply } from '../network/late-replies.ts'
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
const CONCURRENT_PROBES_MAX = 32

/** Most series with late replies that have not been fetched, and most such replies of each. */
const UNFETCHED_MAX = { series: 256, replies: 4_096 }
const unfetched = new WeakMap<object, Map<string, LateReply[]>>()

function storeLateReply(node: object, name: string, reply: LateReply): void {
  const all = unfetched.getOrInsertComputed(node, () => new BoundedMap(UNFETCHED_MAX.series))
  const replies = all.get(name) ?? []
  if (replies.length < UNFETCHED_MAX.replies) replies.push(reply)
  all.set(name, replies)
}

/** @returns the round-trip time in ms for each address, null where no answer came; then a series' late replies */
export async function postReach({
  node,
  body,
  signal,
}: ControlContext): Promise<(number | null | LateReply)[]> {
  const { addresses, timeoutMs, series } = body as ReachRequest
  // Each ping adds an abort listener.
  setMaxListeners(0, signal)
  const rtts: (number | null)[] = []
  const late = series && {
    onLate: (milliseconds: number) =>
      storeLateReply(node.network, series.name, { sequence: series.sequence, milliseconds }),
  }
  let next = 0
  const probe = async (): Promise<void> => {
    while (next < addresses.length && !signal.aborted) {
      const at = next++
      const echoRequest = { address: addresses[at]!, sequence: 1, bytes: 56, timeoutMs, signal, ...late }
      const result = await node.network.ping(echoRequest).catch((error: StackError) => {
        if (error.code === 'ERR_BAD_ADDRESS') throw error
        // The outgoing queue is full: count the ping as unanswered.
        return { kind: 'timeout' } as const
      })
      rtts[at] = result.kind === 'reply' ? result.milliseconds : null
    }
  }
  await Promise.all(Array.from({ length: CONCURRENT_PROBES_MAX }, probe))
  if (series === undefined) return rtts
  const replies = unfetched.get(node.network)?.get(series.name) ?? []
  unfetched.get(node.network)?.delete(series.name)
  return [...rtts, ...replies]
}
