/**
 * The "tcp" multiplexor (RFC 9293). The first stream opened is its control stream, below which IP's stream for protocol
 * 6 is linked. Each later stream is a connection or a listener, depending on its {@link TcpOpenOptions}. Data is M_DATA
 * in both directions; other messages are defined in `transport/primitives.ts`.
 */

import { StackError } from '../../../base/errors.ts'
import { makeHangup } from '../../../streams/condition.ts'
import { driverFlush, headFlush } from '../../../streams/flush.ts'
import { answerIoctl, readIoctl } from '../../../streams/ioctl.ts'
import { freemsg } from '../../../streams/mblk/alloc.ts'
import type { Mblk } from '../../../streams/mblk/mblk.ts'
import { M_DATA, M_FLUSH, M_IOCTL, M_PROTO } from '../../../streams/mblk/types.ts'
import { type AnyQueue, builtIn, type DriverInfo } from '../../../streams/module.ts'
import { putnext } from '../../../streams/putnext.ts'
import { getq, putq, type Queue, WR } from '../../../streams/queue.ts'
import type { Runtime } from '../../../streams/runtime.ts'
import type { ConnectionSettings, TcpSettings } from '../../../transport/settings.ts'
import { ERROR_IND, isUnitdata, KIND, UNITDATA_IND } from '../../../transport/unitdata.ts'
import type { IpFastPath } from '../../ip/fast-path.ts'
import { abort } from '../close/close.ts'
import type { TcpCounters } from '../counters.ts'
import { connect } from '../open/open.ts'
import { NO_PATHS, type Paths } from '../paths.ts'
import { errorIn } from '../receive/errors-in.ts'
import { ConnectionStream } from './connection.ts'
import { connectionRequest, connectRequest, listenRequest, setTcp, type TcpOpenOptions } from './control.ts'
import { describeConnection, describeListening, describeTcp, streamName } from './describe.ts'
import { Listening } from './listening.ts'
import { TcpTransport } from './transport.ts'

/** High-water mark of the write queue: one byte fills it, so that the core's send buffer is the only limit. */
const WRITE_HIWAT = 1
/** High-water mark in bytes for segments queued for IP. */
const LOWER_HIWAT = 256 * 1024
const LOWER_LOWAT = 64 * 1024

/** State of the control stream. */
export class TcpControl {
  readonly transport: TcpTransport

  constructor(transport: TcpTransport) {
    this.transport = transport
  }
}

type TcpStream = ConnectionStream | Listening | TcpControl

/** TCP's direct calls to IP. It makes them only while a stream of IP is linked below the control stream. */
interface IpAccess {
  readonly paths: Paths
  /** Called when the stream is linked, since a fast path needs that stream. */
  makeFastPath(): IpFastPath
}

/** The driver "tcp" of one stack. */
export function tcpDriver(settings: Partial<TcpSettings> = {}, ip?: IpAccess): DriverInfo<TcpStream> {
  let transport: TcpTransport | null = null
  let control: TcpControl | null = null
  const transportFor = (runtime: Runtime): TcpTransport => {
    transport ??= new TcpTransport(runtime, settings)
    if (transport.runtime !== runtime)
      throw new StackError('ERR_PLUMBING', 'this tcp belongs to another stack')
    return transport
  }
  return builtIn({
    name: 'tcp',
    driver: true,
    isSocket: true,
    streamKind: state =>
      state instanceof ConnectionStream ? 'connection' : state instanceof Listening ? 'listener' : 'control',
    hiwat: WRITE_HIWAT,
    lowat: WRITE_HIWAT,
    open(q, options) {
      const shared = transportFor(q.stream.runtime)
      if (control !== null) return openStream(shared, q, options as TcpOpenOptions | undefined)
      if (options !== undefined)
        throw new StackError('ERR_PLUMBING', 'tcp has no control stream: link IP below tcp first')
      shared.start(q)
      control = new TcpControl(shared)
      return control
    },
    close(q) {
      if (!(q.state instanceof TcpControl)) return q.state.close()
      control = null
      endAll(transport!)
      transport!.stop()
    },
    read: {
      put: putnext,
      service: q => {
        if (!(q.state instanceof TcpControl)) q.state.serveRead()
      },
    },
    write: {
      put: writePut,
      service: q => {
        if (q.state instanceof ConnectionStream) q.state.serveWrite()
        else if (q.state instanceof TcpControl) transport!.serveFlush()
      },
    },
    lower: {
      hiwat: LOWER_HIWAT,
      lowat: LOWER_LOWAT,
      read: {
        put: (q, mp) => lowerPut(transport!, q, mp),
        service: q => lowerService(transport!, q),
      },
      write: { put: putnext, service: () => transport!.serveLower() },
      link(upper, q) {
        linkIp(transport!, upper, q, ip)
        return transport!
      },
      unlink: () => unlinkIp(transport!),
    },
    counters: (state): TcpCounters | Record<string, never> =>
      state instanceof TcpControl ? transport!.tcp.counters : {},
    describe: state => {
      if (state instanceof ConnectionStream) return describeConnection(state)
      return state instanceof Listening ? describeListening(state) : describeTcp(transport!)
    },
    configure(q, options) {
      if (q.state instanceof TcpControl) setTcp(transport!, options)
      else if (q.state instanceof ConnectionStream) connectionRequest(q.state, 'tcp.set', options)
      else q.state.change((options ?? {}) as Partial<ConnectionSettings>)
    },
    streamName: state => (state instanceof TcpControl ? 'tcp' : streamName(state)),
  })
}

function openStream(
  transport: TcpTransport,
  q: Queue<TcpStream>,
  options: TcpOpenOptions | undefined,
): ConnectionStream | Listening {
  if (options !== undefined && 'listen' in options)
    return new Listening(
      q,
      transport,
      listenRequest(transport, options.listen),
      options.listen.settings?.congestion !== undefined,
    )
  const c = new ConnectionStream(q, transport)
  if (options !== undefined && 'accept' in options) {
    const tcb = options.accept.accept()
    if (tcb === null) throw new StackError('ERR_WOULD_BLOCK', 'no connection waits to be accepted')
    tcb.user = c
    c.begin(tcb, options.accept.listener.closeReasonOf(tcb))
  } else {
    transport.updateClock()
    c.isClient = true
    c.begin(connect(transport.tcp, connectRequest(transport, options?.connect, c)))
  }
  return c
}

function writePut(q: Queue<TcpStream>, mp: Mblk): void {
  switch (mp.type) {
    case M_DATA:
    case M_PROTO:
      if (q.state instanceof ConnectionStream) return q.state.write(mp)
      return freemsg(mp)
    case M_FLUSH:
      return driverFlush(q, mp)
    case M_IOCTL:
      return answerRequest(q, mp)
    default:
      freemsg(mp)
  }
}

/** A separate function, because its closure would make the caller allocate a context on every call. */
function answerRequest(q: Queue<TcpStream>, mp: Mblk): void {
  const { state } = q
  const { command, argument } = readIoctl(mp)
  answerIoctl(q, mp, () => {
    if (state instanceof ConnectionStream) return connectionRequest(state, command, argument)
    if (state instanceof Listening && command === 'tcp.set') {
      state.change((argument ?? {}) as Partial<ConnectionSettings>)
      return state.listener.settings
    }
    if (state instanceof TcpControl && command === 'tcp.set') return setTcp(state.transport, argument)
    if (state instanceof TcpControl && command === 'tcp.settings') return state.transport.tcp.settings
    throw new StackError('ERR_IOCTL', `this stream of tcp does not know "${command}"`, {
      hint: state instanceof TcpControl ? 'try tcp.settings or tcp.set' : 'try tcp.set',
    })
  })
}

// ---- the stream of IP below

function linkIp(transport: TcpTransport, upper: AnyQueue, q: AnyQueue, ip: IpAccess | undefined): void {
  if (!(upper.state instanceof TcpControl))
    throw new StackError('ERR_PLUMBING', 'tcp: link the stream of ip below the control stream')
  if (transport.lower !== null) throw new StackError('ERR_BUSY', 'tcp: a stream of ip is linked already')
  transport.lower = WR(q)
  transport.lowerPut = q.put
  transport.fastPath = ip?.makeFastPath() ?? null
  if (transport.fastPath !== null) transport.fastPath.ip.fastPathReceiver = transport
  transport.paths = ip?.paths ?? NO_PATHS
}

/** Resets all connections while the peers can still be reached. */
function unlinkIp(transport: TcpTransport): void {
  transport.updateClock()
  const all: Parameters<typeof abort>[1][] = []
  transport.tcp.connections.each(tcb => void all.push(tcb))
  for (const tcb of all) {
    transport.flushOne(tcb)
    abort(transport.tcp, tcb)
  }
  transport.lower = null
  transport.paths = NO_PATHS
}

function lowerPut(transport: TcpTransport, q: AnyQueue, mp: Mblk): void {
  if (isUnitdata(mp)) {
    const kind = mp.dblk.arena.words[(mp.rptr >> 2) + KIND]
    if (kind === UNITDATA_IND) {
      // Queue the segment if another is still being processed, as when a synchronous link answers our reply.
      if (transport.receiving || q.first !== null) return putq(q, mp)
      return transport.receive(mp)
    }
    if (kind === ERROR_IND) {
      transport.updateClock()
      return errorIn(transport.tcp, mp)
    }
  }
  if (mp.type === M_FLUSH) return headFlush(q, mp)
  if (mp.type === M_PROTO) transport.tcp.counters['indication-malformed']++
  freemsg(mp)
}

/** Processes segments that arrived while another was being handled. */
function lowerService(transport: TcpTransport, q: AnyQueue): void {
  for (let mp = getq(q); mp !== null; mp = getq(q)) transport.receive(mp)
}

/** Ends all streams, because the control stream and the link to IP are gone. */
function endAll(transport: TcpTransport): void {
  for (const listening of transport.listening) {
    const mp = makeHangup(transport.runtime.arena)
    if (mp !== null) putnext(listening.q, mp)
  }
}
