/** Gets the source and destination addresses of a server's call from its channel. */
import { fromWords, type IpAddress, parseAddress } from '../../../stack/base/address/address.ts'
import { remoteOf } from '../../../stack/socket/endpoint.ts'
import type { BorrowedMblk } from '../../../stack/streams/mblk/mblk.ts'
import { FAMILY, FLAGS, LOCAL, UD_NOT_UNICAST } from '../../../stack/transport/unitdata.ts'
import { StreamChannel } from '../channel/stream-channel.ts'
import { ServerCall } from '../server/call.ts'
import type { RpcContext } from '../stub-types.ts'
import { isLocalCall, type RpcbindCaller } from './caller.ts'
import { netidOf } from './netid.ts'

/** The anonymous caller used for any other kind of channel, as in a test. */
const ANONYMOUS: RpcbindCaller = {
  netid: netidOf('tcp', 4),
  isLocal: false,
  local: null,
  credentials: null,
}

/** @param context - context of a call that one of our servers is handling */
export function callOrigin(context: RpcContext): RpcbindCaller {
  if (!(context instanceof ServerCall)) return ANONYMOUS
  const credentials = context.principal.sys
  const { envelope } = context
  const channel = context.channel?.channel
  if (envelope !== null) {
    const remote = remoteOf(envelope)
    const local = destinationAddress(envelope)
    return { netid: netidOf('udp', remote.family), isLocal: isLocalCall(remote, local), local, credentials }
  }
  if (!(channel instanceof StreamChannel)) return { ...ANONYMOUS, credentials }
  const remote = parseAddress(channel.connection.remote.address)
  const local = parseAddress(channel.connection.local.address)
  if (remote === null) return { ...ANONYMOUS, credentials }
  return { netid: netidOf('tcp', remote.family), isLocal: isLocalCall(remote, local), local, credentials }
}

/** @returns the destination address; null for a broadcast or multicast, which is not an address of ours */
function destinationAddress(envelope: BorrowedMblk): IpAddress | null {
  const { words } = envelope.dblk.arena
  const at = envelope.rptr >> 2
  if ((words[at + FLAGS]! & UD_NOT_UNICAST) !== 0) return null
  const family = words[at + FAMILY] === 4 ? 4 : 6
  return fromWords(
    family,
    words[at + LOCAL]!,
    words[at + LOCAL + 1]!,
    words[at + LOCAL + 2]!,
    words[at + LOCAL + 3]!,
  )
}
