/** A UDP port whose datagrams are plain bytes, with the link on which they come and go. IPv4 only. */

import { formatV4Word, MAPPED_WORD } from '../../../stack/base/address/address.ts'
import { dropRepliesAfterHangup, UdpEndpoint } from '../../../stack/socket/endpoint.ts'
import { esballoc, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { msgdsize } from '../../../stack/streams/mblk/message.ts'
import { readMessage } from '../../../stack/streams/mblk/pullup.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import {
  allocUnitdata,
  FAMILY,
  FLAGS,
  INTERFACE,
  LOCAL,
  REMOTE,
  REMOTE_PORT,
  UD_NOT_UNICAST,
  UNITDATA_REQ,
  unitdataAt,
} from '../../../stack/transport/unitdata.ts'

/** Longest request, in bytes; the rest of a longer one is cut off. */
const REQUEST_BYTES_MAX = 1_500

/** Addresses are words. */
export interface BootPath {
  readonly remote: number
  readonly port: number
  readonly local: number
  /** Number of the interface; 0 lets routing choose. */
  readonly link: number
}

export type DatagramHandler = (bytes: Buffer, path: BootPath, isBroadcast: boolean) => void

export class DatagramPort {
  readonly endpoint: UdpEndpoint

  /** @param location - a port to serve, or a path to one peer @throws StackError as `UdpEndpoint.open` */
  constructor(runtime: Runtime, location: number | BootPath, handler: DatagramHandler) {
    const ends =
      typeof location === 'number'
        ? { bind: { port: location }, broadcast: true }
        : {
            bind: { address: formatV4Word(location.local) },
            connect: { address: formatV4Word(location.remote), port: location.port },
          }
    this.endpoint = UdpEndpoint.open(runtime, { family: 4, service: 'boot', ...ends }, 'boot')
    dropRepliesAfterHangup(this.endpoint)
    this.endpoint.onMessage = mp => {
      const { words } = runtime.arena
      const at = unitdataAt(mp)
      const path = {
        remote: words[at + REMOTE + 3]!,
        port: words[at + REMOTE_PORT]!,
        local: words[at + LOCAL + 3]!,
        link: words[at + INTERFACE]!,
      }
      const isBroadcast = (words[at + FLAGS]! & UD_NOT_UNICAST) !== 0
      const bytes = Buffer.allocUnsafe(Math.min(msgdsize(mp), REQUEST_BYTES_MAX))
      if (bytes.length > 0) readMessage(mp.cont!, 0, bytes, 0, bytes.length, 'edge')
      freemsg(mp)
      handler(bytes, path, isBroadcast)
    }
  }

  /** Drops the datagram if the stack has no room: DHCP and TFTP repeat. @param bytes - must not change afterwards */
  send(bytes: Uint8Array, { remote, port, local, link }: BootPath): void {
    const { stream } = this.endpoint
    const { arena } = stream.runtime
    const mp = stream.isClosed ? null : allocUnitdata(arena, UNITDATA_REQ)
    if (mp === null) return
    const { words } = arena
    const at = unitdataAt(mp)
    words[at + FAMILY] = 4
    words[at + REMOTE + 2] = words[at + LOCAL + 2] = MAPPED_WORD
    words[at + REMOTE + 3] = remote
    words[at + LOCAL + 3] = local
    words[at + REMOTE_PORT] = port
    words[at + INTERFACE] = link
    mp.cont = esballoc(arena, bytes, noRelease)
    if (mp.cont === null || !this.endpoint.send(mp)) freemsg(mp)
  }

  close(): void {
    this.endpoint.close()
  }
}

function noRelease(): void {}
