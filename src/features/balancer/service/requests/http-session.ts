/**
 * One client's HTTP/1 connection. Its requests are answered one after the other, each by the backend whose turn it is.
 * A request that a backend does not answer goes to another one, provided that nothing can take effect twice.
 */

import type { HttpBody } from '../../../../node/services/http1/http-body.ts'
import { formatHead, type HttpRefusal } from '../../../../node/services/http1/http-head.ts'
import { clientAt } from '../../../../stack/socket/caller-gate.ts'
import { type ForwardedClient, formatClient, type SocketEnds } from '../../../../stack/socket/forwarded.ts'
import type { TcpConnection } from '../../../../stack/socket/tcp/connection.ts'
import type { Mblk } from '../../../../stack/streams/mblk/mblk.ts'
import { messageBytes } from '../../../../stack/streams/mblk/message.ts'
import { readMessage } from '../../../../stack/streams/mblk/pullup.ts'
import type { ConnectionEnd } from '../../../../stack/transport/primitives.ts'
import type { BackendTarget, BackendTargets } from './backend-targets.ts'
import { ConnectionReader } from './connection-reader.ts'
import { ConnectionWriter } from './connection-writer.ts'
import { HttpRequest } from './http-request.ts'
import { parseResponse } from './http-response.ts'
import { clientsFrame, HTTP2_HEAD, missingPrefaceBytes } from './http2-preface.ts'
import type { Upstream, UpstreamPool, UpstreamUser } from './upstream.ts'

/** Maximum number of backends tried for one request. */
const TRIES_MAX = 5
/** Longest wait for a client's next request. */
const KEEP_ALIVE_MS = 60_000
/** Timeout for receiving a complete request head, in ms. */
const HEAD_MS = 20_000
const CONNECT_MS = 3_000
/** Time without a response after which the backend's health is checked, in ms. */
const SUSPECT_MS = 100
/** Time that a refused client gets to read the error response, in ms. */
const LINGER_MS = 2_000

/** State shared by the sessions of one farm. */
export interface HttpFarm {
  readonly targets: BackendTargets
  readonly upstreams: UpstreamPool
  /** Timeout for a response head, in ms. */
  readonly answerMs: number
  /** Longest time without a byte in a body or an upgraded connection. */
  readonly idleMs: number
  /** Current time, in ms. */
  readonly now: number
  ended(session: HttpSession): void
}

type Phase = 'request' | 'exchange' | 'tunnel' | 'leaving' | 'closed'

const latin1 = (text: string): Uint8Array => Buffer.from(text, 'latin1')

export class HttpSession implements UpstreamUser {
  private phase: Phase = 'request'
  private readonly farm: HttpFarm
  private readonly client: TcpConnection
  private readonly endpoints: SocketEnds
  private readonly inlet: ConnectionReader
  private readonly outlet: ConnectionWriter
  private request: HttpRequest | null = null
  private upstream: Upstream | null = null
  /** Body of the response that the client is receiving. */
  private responseBody: HttpBody | null = null
  /** Whether the backend's connection, and the client's, may carry another request after this response. */
  private keepsUpstream = false
  private keepsClient = false
  private hasShutDown = false
  /** When data last moved. */
  private activeAt: number
  private wasReported = false
  private readonly forwardedClient: ForwardedClient
  /** What has arrived of the opening of an HTTP/2 connection. */
  private preface = ''
  /** {@link undelivered} when it was last checked. */
  private lastUndelivered = 0

  /** @param client - owned by the session from now on */
  constructor(farm: HttpFarm, client: TcpConnection) {
    this.farm = farm
    this.client = client
    this.endpoints = { remote: client.remote, local: client.local }
    this.forwardedClient = clientAt(client.stream.runtime, client)
    this.inlet = new ConnectionReader(client)
    this.outlet = new ConnectionWriter(client)
    this.activeAt = farm.now
    client.set({ noDelay: true })
    client.onReadable = client.onWritable = () => this.pump()
    client.onEnd = () => this.clientEnded()
    client.onClosed = () => this.close()
  }

  pump(): void {
    while (this.step());
    if (this.outlet.isBroken && this.phase !== 'closed') this.close()
  }

  /** @returns whether there is more to do at once */
  private step(): boolean {
    switch (this.phase) {
      case 'request':
        return this.readRequest()
      case 'exchange':
        return this.exchange()
      case 'tunnel':
        this.pumpTunnel()
        return false
      case 'leaving':
        this.lingerClose()
        return false
      default:
        return false
    }
  }

  private readRequest(): boolean {
    // Read no further request while the client is not reading its responses.
    if (!this.outlet.hasRoom) return false
    if (this.preface !== '') return this.readPreface()
    const hadPartialHead = this.inlet.hasPartialHead
    const text = this.inlet.head()
    if (text === null) {
      if (this.inlet.isTooLong)
        this.refuse({
          status: '431 Request Header Fields Too Large',
          why: 'the head of the request is too long',
        })
      else if (!hadPartialHead && this.inlet.hasPartialHead) this.activeAt = this.farm.now
      return false
    }
    if (text === HTTP2_HEAD) {
      this.preface = text
      return true
    }
    const { address, isOutside } = this.forwardedClient
    return this.begin(HttpRequest.read(text, this.client.remote.address, isOutside ? address : undefined))
  }

  private readPreface(): boolean {
    const missing = missingPrefaceBytes(this.preface)
    if (missing < 0) return this.begin({ status: '400 Bad Request', why: 'this is not HTTP/2' })
    if (missing === 0)
      return this.begin(HttpRequest.tunnel(this.preface + clientsFrame(formatClient(this.forwardedClient))))
    const more = this.inlet.text(missing)
    this.preface += more
    return more !== ''
  }

  private begin(request: HttpRequest | HttpRefusal): boolean {
    if (!(request instanceof HttpRequest)) {
      this.refuse(request)
      return false
    }
    this.request = request
    this.phase = 'exchange'
    this.dispatch(request)
    if (request.body.isComplete) this.inlet.watchForEnd()
    return this.upstream !== null
  }

  // ---- to a backend

  private dispatch(request: HttpRequest): void {
    const { targets, upstreams } = this.farm
    this.activeAt = this.farm.now
    this.wasReported = false
    while (request.tried.length < TRIES_MAX) {
      const target = targets.next(each => !request.tried.includes(each))
      if (target === null) break
      try {
        this.upstream = upstreams.acquire(target, this.endpoints, request.isTunnel, this)
      } catch {
        request.tried.push(target)
        continue
      }
      target.pending++
      const { writer } = this.upstream
      writer.write(latin1(request.text))
      for (const chunk of request.retainedBody ?? []) writer.write(chunk)
      return
    }
    const count = request.tried.length
    if (count === 0) this.refuse({ status: '503 Service Unavailable', why: 'no server is healthy' })
    else
      this.refuse({
        status: '502 Bad Gateway',
        why: count === 1 ? 'the server did not answer' : `${count} servers did not answer`,
      })
  }

  private exchange(): boolean {
    const { request, upstream } = this
    if (request === null || upstream === null) return false
    // Read no body until the backend is connected, so that any request can still be retried on another backend.
    if (upstream.isConnected) {
      if (request.isTunnel) {
        this.phase = 'tunnel'
        return true
      }
      if (!request.body.isComplete && !this.passRequest(request, upstream)) return false
    }
    if (this.responseBody === null && !this.readResponse(request, upstream)) return false
    // The response may have upgraded the connection to a tunnel.
    return this.responseBody === null ? true : this.passResponse(this.responseBody, upstream)
  }

  /** @returns false if the exchange has ended */
  private passRequest(request: HttpRequest, { writer }: Upstream): boolean {
    while (writer.hasRoom) {
      const mp = this.inlet.body(request.body)
      if (mp === null) break
      this.activeAt = this.farm.now
      if (request.holds) bufferForRetry(request, mp)
      writer.put(mp)
    }
    if (request.body.isMalformed) {
      this.refuse({ status: '400 Bad Request', why: 'the body does not match its headers' })
      return false
    }
    // Keep listening, to notice when the client goes away.
    if (request.body.isComplete) this.inlet.watchForEnd()
    return true
  }

  // ---- from a backend

  /** Reads response heads until the final one. @returns false if it has not arrived yet, or the exchange has ended */
  private readResponse(request: HttpRequest, upstream: Upstream): boolean {
    for (;;) {
      const text = upstream.reader.head()
      if (text === null && !upstream.reader.isTooLong) return false
      const response = text === null ? null : parseResponse(request, text)
      if (response === null) {
        this.refuse({ status: '502 Bad Gateway', why: 'the answer of the server is not HTTP/1' })
        return false
      }
      this.activeAt = this.farm.now
      // Drop interim responses while the client is not reading, or they could pile up without limit.
      if (response.kind !== 'interim' || this.outlet.flush()) this.outlet.write(latin1(response.text))
      if (response.kind === 'interim') continue
      if (response.kind === 'final') {
        this.responseBody = response.body
        this.keepsUpstream = response.keepsUpstream
        this.keepsClient = response.keepsClient
      } else this.phase = 'tunnel'
      return true
    }
  }

  private passResponse(body: HttpBody, upstream: Upstream): boolean {
    while (this.outlet.hasRoom) {
      const mp = upstream.reader.body(body)
      if (mp === null) break
      this.activeAt = this.farm.now
      this.outlet.put(mp)
    }
    if (body.isMalformed) this.close()
    return body.isComplete && this.finish()
  }

  /** @returns whether the client may have more requests */
  private finish(): boolean {
    this.releaseUpstream(this.keepsUpstream, true)
    this.responseBody = this.request = null
    this.activeAt = this.farm.now
    if (this.keepsClient && !this.client.ended) {
      this.phase = 'request'
      return true
    }
    this.beginClose()
    return false
  }

  private releaseUpstream(mayContinue: boolean, hasResponded: boolean): void {
    const { upstream } = this
    if (upstream === null) return
    this.upstream = null
    upstream.target.pending--
    if (hasResponded) {
      upstream.target.answered++
      this.farm.targets.requests.answered++
    }
    if (mayContinue) this.farm.upstreams.release(upstream)
    else upstream.abort()
  }

  upstreamEnded(): void {
    if (this.phase === 'tunnel') return this.pump()
    if (this.responseBody?.framing.kind === 'rest') this.finish()
    else this.upstreamLost()
    this.pump()
  }

  upstreamLost(): void {
    const { request, upstream } = this
    if (request === null || upstream === null) return
    const { isConnected, isUsed, target, seal } = upstream
    if (this.responseBody !== null || (this.phase === 'tunnel' && isConnected)) return this.cut()
    this.releaseUpstream(false, false)
    target.unanswered++
    // Blame the backend only if the connection was new: a reused idle connection may close at any time.
    if (!isUsed) {
      request.tried.push(target)
      this.farm.targets.onSilent(target.address, target.port, seal !== null && seal.refusal !== null)
    }
    if (!isConnected || request.isRepeatable) {
      this.dispatch(request)
      return this.pump()
    }
    const reason = `the server went away, and may have done this ${request.method}`
    this.refuse({ status: '502 Bad Gateway', why: reason })
  }

  /** Called when a backend is dead, or did not answer another client. */
  onUnhealthy(target: BackendTarget): void {
    const { request, upstream } = this
    if (upstream?.target !== target || request === null) return
    if (target.isDead) return this.upstreamLost()
    const canMove = this.responseBody === null && (!upstream.isConnected || request.isRepeatable)
    if (canMove && this.farm.targets.hasNext(each => each !== target && !request.tried.includes(each)))
      this.upstreamLost()
  }

  // ---- all that comes, both ways

  private pumpTunnel(): void {
    const { client, inlet, outlet, upstream } = this
    if (upstream === null) return
    this.passRest(inlet, upstream.writer)
    this.passRest(upstream.reader, outlet)
    if (client.ended && upstream.writer.flush()) upstream.tcp.shutdown()
    if (upstream.tcp.ended && outlet.flush()) client.shutdown()
    if (!client.ended || !upstream.tcp.ended || !upstream.writer.flush()) return
    // Close without a reset: the last bytes may still be in flight to the backend.
    upstream.tcp.close()
    this.releaseUpstream(false, false)
    this.beginClose()
  }

  private passRest(from: ConnectionReader, to: ConnectionWriter): void {
    while (to.hasRoom) {
      const mp = from.rest()
      if (mp === null) return
      this.activeAt = this.farm.now
      to.put(mp)
    }
  }

  // ---- the end

  private clientEnded(): void {
    const { phase, request } = this
    if (phase === 'tunnel') return this.pump()
    // A client that has half-closed still wants the response (RFC 9112 §9.6).
    if (phase === 'exchange' && request?.body.isComplete === true) return
    if (phase === 'leaving') this.lingerClose()
    else if (phase === 'request') this.beginClose()
    else this.close()
  }

  private refuse({ status, why: reason }: HttpRefusal): void {
    // The refusal would become the end of the response that has begun.
    if (this.responseBody !== null) return this.cut()
    if (/^50[234]/.test(status)) this.farm.targets.requests.failed++
    this.releaseUpstream(false, false)
    const isHead = this.request?.method === 'HEAD'
    const fields = [
      { name: 'content-type', value: 'text/plain; charset=utf-8' },
      { name: 'content-length', value: String(reason.length + 1) },
      { name: 'connection', value: 'close' },
    ]
    this.outlet.write(latin1(`${formatHead(`HTTP/1.1 ${status}`, fields)}${isHead ? '' : `${reason}\n`}`))
    this.beginClose()
  }

  /** SocketEnds the session; data already written still goes out. */
  private beginClose(): void {
    this.phase = 'leaving'
    this.activeAt = this.farm.now
    this.lingerClose()
  }

  /** Lingering close: closing at once would reset a client that is still sending, before it reads the response. */
  private lingerClose(): void {
    this.inlet.drain()
    if (this.phase !== 'leaving' || !this.outlet.flush()) return
    if (this.client.ended && this.undelivered === 0) return this.close()
    if (this.hasShutDown) return
    this.client.shutdown()
    this.hasShutDown = true
    this.activeAt = this.farm.now
  }

  cut(): void {
    this.client.abort()
    this.close()
  }

  close(): void {
    if (this.phase === 'closed') return
    // A graceful close would look like the end of a body without a length, or of an upgraded connection.
    if (this.upstream !== null || !this.outlet.flush()) this.client.abort()
    this.phase = 'closed'
    this.releaseUpstream(false, false)
    this.outlet.clear()
    this.client.close()
    this.farm.ended(this)
  }

  /** Enforces the timeouts. */
  tick(now: number): void {
    const waited = now - this.activeAt
    switch (this.phase) {
      case 'request':
        if (this.inlet.hasPartialHead && waited > HEAD_MS)
          this.refuse({ status: '408 Request Timeout', why: 'the head of the request did not come in time' })
        else if (waited > KEEP_ALIVE_MS) this.checkDeliveryTimeout(waited, KEEP_ALIVE_MS)
        return
      case 'exchange':
        return this.checkExchangeTimeouts(waited)
      case 'leaving':
        if (waited > LINGER_MS) this.checkDeliveryTimeout(waited, LINGER_MS)
        return
      default:
        if (waited > this.farm.idleMs) this.close()
    }
  }

  /** Bytes that TCP still holds for the client. */
  private get undelivered(): number {
    const { client } = this
    const info = client.info() ?? (client.stream.driverState as ConnectionEnd | null)?.undelivered?.()
    return info ? info.notSentBytes + info.unackedBytes : 0
  }

  /**
   * Keeps the connection open while TCP still has undelivered data of a paused download. After a close, TCP would give
   * up much sooner than `idleMs`.
   */
  private checkDeliveryTimeout(waited: number, limitMs: number): void {
    const { undelivered } = this
    if (undelivered !== this.lastUndelivered) this.activeAt = this.farm.now
    else if (undelivered === 0 && waited > limitMs) this.close()
    else if (undelivered > 0 && waited > this.farm.idleMs) this.cut()
    this.lastUndelivered = undelivered
  }

  private checkExchangeTimeouts(waited: number): void {
    const { responseBody: answer, request, upstream } = this
    if (request === null || upstream === null) return
    if (answer !== null) {
      if (waited > this.farm.idleMs) this.cut()
      return
    }
    if (waited > SUSPECT_MS && !this.wasReported) {
      this.wasReported = true
      this.farm.targets.onSilent(upstream.target.address, upstream.target.port)
    }
    if (!upstream.isConnected) {
      if (waited > CONNECT_MS) this.upstreamLost()
    } else if (!request.body.isComplete) {
      if (waited > this.farm.idleMs)
        this.refuse({ status: '408 Request Timeout', why: 'the body of the request did not come in time' })
    } else if (waited > this.farm.answerMs)
      this.refuse({ status: '504 Gateway Timeout', why: 'the server did not answer in time' })
  }
}

function bufferForRetry(request: HttpRequest, mp: Mblk): void {
  const size = messageBytes(mp)
  request.hold(size, () => {
    const bytes = new Uint8Array(size)
    readMessage(mp, 0, bytes, 0, size, 'edge')
    return bytes
  })
}
