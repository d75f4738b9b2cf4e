/** A driver of connections and listeners, around the kernel's TCP or a user's transport. */

import type { Counters } from '../base/counters.ts'
import { StackError } from '../base/errors.ts'
import { driverFlush } from '../streams/flush.ts'
import { answerIoctl, readIoctl } from '../streams/ioctl.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { M_DATA, M_FLUSH, M_IOCTL, M_PROTO } from '../streams/mblk/types.ts'
import { type AnyQueue, builtIn, type DriverInfo } from '../streams/module.ts'
import { putnext } from '../streams/putnext.ts'
import type { Queue } from '../streams/queue.ts'
import { formatSocketName } from './names.ts'
import type { ConnectionEnd, ListeningEnd } from './primitives.ts'
import type { TcpConnectOptions, TcpListenOptions } from './settings.ts'

type WritingEnd = ConnectionEnd & { write(mp: Mblk): void; serveWrite(): void }
export type DriverEnd = (WritingEnd | ListeningEnd) & {
  /** Its own counts. An end without them shows the driver's totals. */
  readonly counters?: Readonly<Counters>
  serveRead(): void
  close(): void
  describe(): object
}

interface SocketOpener {
  readonly counters: Readonly<Counters>
  connect(q: AnyQueue, options: TcpConnectOptions): DriverEnd
  listen(q: AnyQueue, options: TcpListenOptions): DriverEnd
  accept(q: AnyQueue, from: ListeningEnd): DriverEnd
}

type OpenOptions =
  | { readonly connect: TcpConnectOptions }
  | { readonly listen: TcpListenOptions }
  | { readonly accept: ListeningEnd }

/** @param isSocket - false if only the streams that ask for it count their data as payload */
export function socketDriver(name: string, sockets: SocketOpener, isSocket = true): DriverInfo<DriverEnd> {
  return builtIn({
    name,
    driver: true,
    isSocket,
    streamKind: state => ('remote' in state ? 'connection' : 'listener'),
    // Data that the connection has no room for waits here; the queue is full from its first byte on.
    hiwat: 1,
    lowat: 1,
    open: (q, options) => openStream(sockets, q, options as OpenOptions | undefined),
    close: q => q.state.close(),
    read: { put: putnext, service: q => q.state.serveRead() },
    write: {
      put: writePut,
      service: q => {
        if ('remote' in q.state) q.state.serveWrite()
      },
    },
    counters: state => state.counters ?? sockets.counters,
    describe: state => ({ ...names(state), ...state.describe() }),
    streamName: state => `${name}:${Object.values(names(state)).join('-')}`,
  })
}

function names(state: DriverEnd): { local: string; remote?: string } {
  const local = formatSocketName(state.local)
  return 'remote' in state ? { local, remote: formatSocketName(state.remote) } : { local }
}

function openStream(sockets: SocketOpener, q: AnyQueue, options: OpenOptions | undefined): DriverEnd {
  if (options === undefined) throw new StackError('ERR_PLUMBING', `${q.info.name} needs no plumbing`)
  if ('accept' in options) return sockets.accept(q, options.accept)
  if ('listen' in options) return sockets.listen(q, options.listen)
  return sockets.connect(q, options.connect)
}

function writePut(q: Queue<DriverEnd>, mp: Mblk): void {
  switch (mp.type) {
    case M_DATA:
    case M_PROTO:
      if ('remote' in q.state) return q.state.write(mp)
      return freemsg(mp)
    case M_FLUSH:
      return driverFlush(q, mp)
    case M_IOCTL:
      return handleIoctl(q, mp)
    default:
      freemsg(mp)
  }
}

/** A separate function, because its closure would make the caller allocate a context on every call. */
function handleIoctl(q: Queue<DriverEnd>, mp: Mblk): void {
  const { state } = q
  const { command, argument } = readIoctl(mp)
  answerIoctl(q, mp, () => {
    if (command === 'tcp.info')
      throw new StackError('ERR_NOT_SUPPORTED', "tcp.info: only Putnext's own TCP reports it")
    if ('remote' in state && command === 'tcp.set') {
      state.change((argument ?? {}) as object)
      return state.settings
    }
    throw new StackError('ERR_IOCTL', `this stream of ${q.info.name} does not know "${command}"`)
  })
}
