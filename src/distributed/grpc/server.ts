/** A gRPC server over HTTP/2 connections. */

import { formatRefusal, msUntilReconnect } from '../../node/services/admission.ts'
import type { StackError } from '../../stack/base/errors.ts'
import { Pacer } from '../../stack/base/steps.ts'
import { after, milliseconds } from '../../stack/base/time.ts'
import { Timer } from '../../stack/base/timers.ts'
import type { CallerGate } from '../../stack/socket/caller-gate.ts'
import { CLIENTS_FRAME, readClients } from '../../stack/socket/forwarded.ts'
import type { TcpConnection } from '../../stack/socket/tcp/connection.ts'
import type { Admission } from '../../stack/transport/trust.ts'
import { encodeHeaders } from '../http2/header-encoder.ts'
import type { HeaderField } from '../http2/header-table.ts'
import { http2Field } from '../http2/malformed.ts'
import { Http2OverTcp } from '../http2/over-tcp.ts'
import type { Http2Stream } from '../http2/stream.ts'
import type { MethodHandler } from './exchange.ts'
import { endCall, GrpcServerCall } from './server-call.ts'
import { GrpcError } from './status.ts'

export interface GrpcServerOptions {
  /** Largest request, in bytes. */
  readonly maxBytes: number
  /** Judges the clients that a balancer names. */
  readonly gate?: Pick<CallerGate, 'refusalOfClients'>
}

interface GrpcCaller {
  readonly admission: Admission | null
  readonly address: string
  readonly pacer: Pacer
  /** Set if the gate refuses a balancer's client. */
  refusal: StackError | null
}

const WRONG_TYPE = encodeHeaders([[':status', '415']])
const WRONG_METHOD = encodeHeaders([
  [':status', '405'],
  ['allow', 'POST'],
])

export class GrpcServer {
  private readonly methods = new Map<string, MethodHandler>()
  private readonly services = new Set<string>()
  private readonly connections = new Set<Http2OverTcp>()
  private readonly options: GrpcServerOptions

  constructor(served: Iterable<MethodHandler>, options: GrpcServerOptions) {
    this.options = options
    for (const one of served) {
      this.methods.set(one.method.path, one)
      this.services.add(parseServiceName(one.method.path))
    }
  }

  /** Serves an HTTP/2 connection. @param tcp - owned by the server from now on */
  serve(tcp: TcpConnection): void {
    const { admission } = tcp
    const { runtime } = tcp.stream
    const caller: GrpcCaller = {
      admission,
      address: tcp.remote.address,
      pacer: Pacer.forNode(runtime),
      refusal: null,
    }
    const renewal = new Timer(() => connection.http2.requestReconnect('the certificate ends soon'))
    const connection = new Http2OverTcp(tcp, 'server', {
      onStream: (stream, fields, isEnd) => this.begin(stream, fields, isEnd, caller),
      onExtension: ({ type, payload }) => {
        if (type === CLIENTS_FRAME)
          caller.refusal ??=
            this.options.gate?.refusalOfClients(readClients(payload.toString('latin1'))) ?? null
      },
      onEnd: () => {
        runtime.timers.cancel(renewal)
        this.connections.delete(connection)
      },
    })
    this.connections.add(connection)
    const leftMs = msUntilReconnect(admission)
    if (leftMs > 0 && Number.isFinite(leftMs))
      runtime.timers.arm(renewal, after(runtime.clock.now(), milliseconds(leftMs)))
  }

  get connectionCount(): number {
    return this.connections.size
  }

  private begin(
    stream: Http2Stream,
    fields: readonly HeaderField[],
    isEnd: boolean,
    { admission, address, pacer, refusal: ofClient }: GrpcCaller,
  ): void {
    const refusal = admission?.refusal() ?? ofClient
    if (refusal !== null) return endCall(stream, new GrpcError('PERMISSION_DENIED', formatRefusal(refusal)))
    const path = http2Field(fields, ':path')
    const isGrpc = /^application\/grpc($|[+;])/.test(http2Field(fields, 'content-type'))
    if (!isGrpc || http2Field(fields, ':method') !== 'POST') {
      stream.sendHeaders(isGrpc ? WRONG_METHOD : WRONG_TYPE, true)
      return stream.reset('NO_ERROR')
    }
    const served = this.methods.get(path)
    if (served === undefined) return endCall(stream, this.unimplementedError(path))
    const encoding = http2Field(fields, 'grpc-encoding')
    if (encoding !== '' && encoding !== 'identity')
      return endCall(
        stream,
        new GrpcError('UNIMPLEMENTED', `grpc: Decompressor is not installed for grpc-encoding "${encoding}"`),
      )
    const call = new GrpcServerCall(
      stream,
      served,
      fields,
      this.options.maxBytes,
      pacer,
      admission?.peer ?? null,
      address,
    )
    if (isEnd) call.requestsEnd()
  }

  private unimplementedError(path: string): GrpcError {
    const service = parseServiceName(path)
    const text = this.services.has(service)
      ? `unknown method ${path.slice(path.lastIndexOf('/') + 1)} for service ${service}`
      : `unknown service ${service}`
    return new GrpcError('UNIMPLEMENTED', text)
  }

  /** Closes all connections. */
  close(): void {
    for (const { http2 } of [...this.connections]) http2.end('NO_ERROR', 'the server stops')
  }
}

const parseServiceName = (path: string): string => path.slice(1, Math.max(1, path.lastIndexOf('/')))
