/** The source of a new flow and the route of an answer: those of the route cache, or those of one of several equal routes. */
import type { Mblk } from '../../../streams/mblk/mblk.ts'
import { LOCAL, LOCAL_PORT, PROTOCOL, REMOTE, REMOTE_PORT } from '../../../transport/unitdata.ts'
import type { Ip } from '../ip.ts'
import { DEST_SOURCE } from './destinations.ts'
import type { Flow } from './flow.ts'
import type { InstalledRoute } from './routes.ts'

/**
 * Writes the source of a new flow, which is all zero if there is none.
 * @param at - the destination's entry in the route cache
 * @param words - hold the flow from `flow` on, as a control block of `unitdata.ts` does
 */
export function writeSource(ip: Ip, at: number, words: Int32Array, flow: number): void {
  const { table } = ip.destinations
  for (let i = 0; i < 4; i++) words[flow + LOCAL + i] = table[at + DEST_SOURCE + i]!
  const shared = ip.destinations.sharedAt(at)
  if (shared === null) return
  const { source } = readFlow(ip, words, flow)
  if (ip.multipath!.chooseSource(shared)) for (let i = 0; i < 4; i++) words[flow + LOCAL + i] = source[i]!
}

/**
 * The route of a flow that has its source. The parameters are those of {@link writeSource}.
 * @returns null if the entry holds the only route
 */
export function flowRoute(ip: Ip, at: number, words: Int32Array, flow: number): InstalledRoute | null {
  const shared = ip.destinations.sharedAt(at)
  if (shared === null) return null
  const local = flow + LOCAL
  readFlow(ip, words, flow).setSource(words[local]!, words[local + 1]!, words[local + 2]!, words[local + 3]!)
  return ip.multipath!.forOwn(shared)
}

function readFlow(ip: Ip, words: Int32Array, flow: number): Flow {
  const remote = flow + REMOTE
  return ip
    .multipath!.flow.setDestination(
      words[remote]!,
      words[remote + 1]!,
      words[remote + 2]!,
      words[remote + 3]!,
    )
    .setTransport(words[flow + PROTOCOL]!, (words[flow + LOCAL_PORT]! << 16) | words[flow + REMOTE_PORT]!)
}

/**
 * The route of an answer to a packet, or of an ICMP error about it.
 * @param at - the sender's entry in the route cache
 * @param mp - borrowed: the packet, with its IP header
 * @returns null if the entry holds the only route
 */
export function replyRoute(ip: Ip, at: number, mp: Mblk): InstalledRoute | null {
  const shared = ip.destinations.sharedAt(at)
  return shared === null ? null : ip.multipath!.forReply(shared, mp)
}
