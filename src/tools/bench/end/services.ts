/** Services and their ports (RFC 862, 863, 864), for measurements without a C peer at the other end. */

import type * as nodeNet from 'node:net'
import { StreamServices } from '../../../node/services/small/stream-services.ts'
import type { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { TcpListener } from '../../../stack/socket/tcp/listener.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { Digest } from './pattern.ts'
import { serveSink, serveSource } from './work-data.ts'

export const PORT_ECHO = 7
export const PORT_DISCARD = 9
export const PORT_CHARGEN = 19
/** Port of a non-standard service that reads to EOF and replies with a digest of the data. */
export const PORT_DIGEST = 4_007
/** Ports of the other end of the workloads: see `work-data.ts`. */
export const PORT_SOURCE = 4_019
export const PORT_SINK = 4_009
export const SERVED_PORTS = [PORT_ECHO, PORT_DISCARD, PORT_CHARGEN, PORT_DIGEST, PORT_SOURCE, PORT_SINK]

/** Starts the services on the message interface. */
export function serveStreams(runtime: Runtime): void {
  new StreamServices(runtime, { echo: PORT_ECHO, discard: PORT_DISCARD, chargen: PORT_CHARGEN })
  const listen = (port: number, serve: (connection: TcpConnection) => void): void => {
    const listener = TcpListener.open(runtime, { port, settings: { noDelay: true } })
    listener.onConnection = () => {
      for (let one = listener.accept(); one !== null; one = listener.accept()) serve(one)
    }
  }
  listen(PORT_DIGEST, serveDigest)
  listen(PORT_SOURCE, serveSource)
  listen(PORT_SINK, serveSink)
}

function serveDigest(connection: TcpConnection): void {
  const digest = new Digest()
  connection.onReadable = () => {
    for (let mp = connection.getmsg(); mp !== null; mp = connection.getmsg()) {
      for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont) digest.add(bp.bytes, bp.rptr, bp.wptr)
      freemsg(mp)
    }
  }
  connection.onEnd = () => {
    connection.write(Buffer.from(digest.text()))
    connection.close()
  }
  connection.onClosed = () => connection.close()
}

/** `node:net`, or its equivalent on a Putnext stack. */
export type NetModule = Pick<typeof nodeNet, 'createServer' | 'connect'>
