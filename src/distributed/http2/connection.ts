/**
 * One HTTP/2 connection (RFC 9113), of a server or a client, without I/O: bytes come in through
 * {@link Http2Connection.receive}, and bytes to send wait in `output`. The work that a peer can cause at no cost to
 * itself is bounded (§10.5).
 */
import { ClosedStreams } from './closed-streams.ts'
import { FloodLimit } from './flood-limit.ts'
import { dependsOnItself, type Frame, Http2FrameReader, PRIORITY_BYTES, unpadded } from './frame-reader.ts'
import { HeaderBlock } from './header-block.ts'
import { HeaderDecoder } from './header-decoder.ts'
import type { HeaderField } from './header-table.ts'
import { http2Field, isMalformed, parseContentLength } from './malformed.ts'
import type { FrameOutput } from './output.ts'
import * as h2 from './protocol.ts'
import { faultIf, type Http2ErrorName, Http2Fault } from './protocol.ts'
import { Sender } from './sender.ts'
import { readSettings, settingsPayload } from './settings.ts'
import { Http2Stream, type StreamCarrier } from './stream.ts'

export interface Http2Handlers {
  /** Called when the peer opens a stream. Set the stream's callbacks before returning. */
  readonly onStream?: (stream: Http2Stream, fields: readonly HeaderField[], isEnd: boolean) => void
  /** Called for a frame of a type that RFC 9113 does not define. */
  readonly onExtension?: (frame: Frame) => void
  /** Called when `output` has bytes to send. */
  readonly onOutput: () => void
  /** The connection has ended. Send the rest of `output`, then close it. */
  readonly onEnd: (reason: string) => void
}

/** Maximum concurrent streams that a peer may open. */
const STREAMS_MAX = 20_000
/** Our receive windows in bytes: for each stream, and for the whole connection. */
const STREAM_WINDOW_BYTES = 1024 * 1024
const CONNECTION_WINDOW_BYTES = 8 * 1024 * 1024
/** Largest header list, in bytes. */
const HEADER_BYTES_MAX = 16_384
/**
 * Stream IDs cannot be reused (§5.1.1). Our client reconnects at `CLIENT_RENEWAL_ID`. Our server asks a client to
 * reconnect at `SERVER_RENEWAL_ID`.
 */
const CLIENT_RENEWAL_ID = 0x7000_0000
const SERVER_RENEWAL_ID = 0x7f00_0000
/** A stream with more bytes of output queued than this gets no more receive window. */
const HIGH_WATER_BYTES = 256 * 1024

export class Http2Connection implements StreamCarrier {
  readonly output: FrameOutput
  private readonly isClient: boolean
  private readonly handlers: Http2Handlers
  private readonly reader = new Http2FrameReader(frame => this.onFrame(frame))
  private readonly headers = new HeaderDecoder(HEADER_BYTES_MAX)
  private readonly streams = new Map<number, Http2Stream>()
  private readonly closedStreams = new ClosedStreams()
  private readonly flood = new FloodLimit()
  private readonly sender = new Sender(stream => {
    this.replenishWindow(stream)
    this.removeIfEnded(stream)
  })
  private prefaceBytes: number
  private hasSettings = false
  private receiveWindow = CONNECTION_WINDOW_BYTES
  /** Initial window of a stream, from the peer's settings. */
  private streamWindow = h2.INITIAL_WINDOW_BYTES
  private peerStreamsMax = STREAMS_MAX
  private lastPeerId = 0
  private nextId = 1
  /** The header block still being received. */
  private block: HeaderBlock | null = null
  /** The reason why new streams may not be opened; null if they may. */
  private draining: string | null = null
  isClosed = false

  constructor(role: 'server' | 'client', program: Http2Handlers) {
    this.isClient = role === 'client'
    this.handlers = program
    this.output = this.sender.output
    this.prefaceBytes = this.isClient ? h2.PREFACE.length : 0
    if (this.isClient) this.output.put(h2.PREFACE)
    this.output.frame(
      h2.SETTINGS,
      0,
      0,
      settingsPayload([
        [h2.SETTINGS_ENABLE_PUSH, 0],
        [h2.SETTINGS_MAX_CONCURRENT_STREAMS, this.isClient ? 0 : STREAMS_MAX],
        [h2.SETTINGS_INITIAL_WINDOW_SIZE, STREAM_WINDOW_BYTES],
        [h2.SETTINGS_MAX_HEADER_LIST_SIZE, HEADER_BYTES_MAX],
      ]),
    )
    this.putNumber(h2.WINDOW_UPDATE, 0, CONNECTION_WINDOW_BYTES - h2.INITIAL_WINDOW_BYTES)
  }

  /** Streams that are open. */
  get streamCount(): number {
    return this.streams.size
  }

  /** Whether a client may open one more stream now. */
  get canOpenStream(): boolean {
    if (this.draining !== null || this.isClosed) return false
    return this.streams.size < this.peerStreamsMax && this.nextId <= h2.STREAM_ID_MAX
  }

  /** Whether a client should open its next streams on a new connection. */
  get isShortOfIds(): boolean {
    return this.nextId > CLIENT_RENEWAL_ID
  }

  /** Opens a stream. Requires {@link canOpenStream}. @param block - headers from `encodeHeaders` */
  open(block: Uint8Array, isEnd = false): Http2Stream {
    const stream = this.addStream(this.nextId)
    this.nextId += 2
    stream.sendHeaders(block, isEnd)
    return stream
  }

  /** Processes received bytes, in chunks of any size. @param nowMs - time on a monotonic clock */
  receive(bytes: Buffer, nowMs = 0): void {
    if (this.isClosed) return
    this.flood.advance(nowMs, this.streams.size)
    try {
      this.reader.read(this.prefaceBytes < h2.PREFACE.length ? this.readPreface(bytes) : bytes)
    } catch (error) {
      if (!(error instanceof Http2Fault)) throw error
      this.end(error.errorName, error.message)
    }
    this.afterEvent()
  }

  private readPreface(bytes: Buffer): Buffer {
    const size = Math.min(bytes.length, h2.PREFACE.length - this.prefaceBytes)
    const isSame = bytes.compare(h2.PREFACE, this.prefaceBytes, this.prefaceBytes + size, 0, size) === 0
    faultIf(!isSame, 'PROTOCOL_ERROR', 'this is not HTTP/2')
    this.prefaceBytes += size
    return bytes.subarray(size)
  }

  /** Notes that this many bytes of `output` were sent. */
  sent(bytes: number): void {
    this.output.sent(bytes)
    this.flood.outputWasRead()
    this.sender.pump()
  }

  /** Closes the connection and all its streams. */
  end(reason: Http2ErrorName, text: string): void {
    if (this.isClosed) return
    this.putGoAway(this.lastPeerId, reason, text)
    this.closed(text)
  }

  /** Sends a GOAWAY with the highest ID, which lets requests in flight still be served (§6.8). */
  requestReconnect(reason: string): void {
    if (this.isClosed) return
    this.putGoAway(h2.STREAM_ID_MAX, 'NO_ERROR', reason)
    this.handlers.onOutput()
  }

  /** Stops opening streams, and closes the connection when the last stream ends. */
  drain(reason: string): void {
    this.draining = reason
    if (this.streams.size === 0) this.end('NO_ERROR', reason)
  }

  /** Called when the underlying transport has closed. */
  closed(reason: string): void {
    if (this.isClosed) return
    this.isClosed = true
    for (const stream of [...this.streams.values()]) {
      this.removeStream(stream)
      stream.markClosed(reason)
    }
    this.handlers.onEnd(reason)
  }

  // ---- what comes

  private onFrame(frame: Frame): void {
    if (this.isClosed) return
    const { type, flags, stream, payload } = frame
    faultIf(
      !this.hasSettings && (type !== h2.SETTINGS || (flags & h2.ACK) !== 0),
      'PROTOCOL_ERROR',
      'a connection begins with settings',
    )
    faultIf(
      this.block !== null && (type !== h2.CONTINUATION || stream !== this.block.stream),
      'PROTOCOL_ERROR',
      'headers are cut off',
    )
    if (type !== h2.HEADERS && type !== h2.CONTINUATION && type !== h2.DATA && type !== h2.PING)
      this.flood.countFrame()
    switch (type) {
      case h2.DATA:
        return this.onData(frame)
      case h2.HEADERS:
        faultIf(stream % 2 === 0, 'PROTOCOL_ERROR', 'headers of a stream that no client can open')
        return this.onHeaderFragment(new HeaderBlock(frame))
      case h2.CONTINUATION:
        faultIf(this.block === null, 'PROTOCOL_ERROR', 'a continuation without headers')
        this.block!.add(frame)
        return this.onHeaderFragment(this.block!)
      case h2.RST_STREAM:
        return this.onRstStream(stream, payload)
      case h2.SETTINGS:
        return this.onSettings(frame)
      case h2.PING:
        faultIf(payload.length !== 8, 'FRAME_SIZE_ERROR', 'a ping has 8 bytes')
        faultIf(stream !== 0, 'PROTOCOL_ERROR', 'a ping on a stream')
        if ((flags & h2.ACK) !== 0) return this.flood.countFrame()
        this.flood.countPing()
        return this.output.frame(h2.PING, h2.ACK, 0, payload)
      case h2.WINDOW_UPDATE:
        return this.onWindowUpdate(stream, payload)
      case h2.GOAWAY:
        return this.onGoAway(frame)
      case h2.PRIORITY:
        return this.onPriority(frame)
      case h2.PUSH_PROMISE:
        return faultIf(true, 'PROTOCOL_ERROR', 'nothing may be pushed')
      default:
        return this.handlers.onExtension?.(frame)
    }
  }

  private onPriority({ stream: id, payload }: Frame): void {
    faultIf(id === 0, 'PROTOCOL_ERROR', 'a priority of no stream')
    const isSized = payload.length === PRIORITY_BYTES
    if (isSized && !dependsOnItself(id, payload)) return
    const reason = isSized ? 'PROTOCOL_ERROR' : 'FRAME_SIZE_ERROR'
    const stream = this.streams.get(id)
    // §6.4: only an open stream may be reset.
    if (stream === undefined) throw new Http2Fault(reason, 'an invalid priority')
    this.reset(stream, reason)
  }

  private onData({ flags, stream: id, payload }: Frame): void {
    faultIf(id === 0, 'PROTOCOL_ERROR', 'data on no stream')
    const data = unpadded(flags, payload)
    if (data.length === 0) this.flood.countFrame()
    this.receiveWindow -= payload.length
    faultIf(this.receiveWindow < 0, 'FLOW_CONTROL_ERROR', 'more data than the connection takes')
    if (this.receiveWindow < CONNECTION_WINDOW_BYTES / 2) {
      this.putNumber(h2.WINDOW_UPDATE, 0, CONNECTION_WINDOW_BYTES - this.receiveWindow)
      this.receiveWindow = CONNECTION_WINDOW_BYTES
    }
    const stream = this.streams.get(id)
    if (stream === undefined) return this.onClosedStreamFrame(h2.DATA, id)
    if (stream.peerEnded) return this.refuse(stream, 'STREAM_CLOSED')
    stream.receiveWindow -= payload.length
    if (stream.receiveWindow < 0) return this.refuse(stream, 'FLOW_CONTROL_ERROR')
    const isEnd = (flags & h2.END_STREAM) !== 0
    if (!stream.hasHead || !stream.countContent(data.length, isEnd))
      return this.refuse(stream, 'PROTOCOL_ERROR')
    stream.peerEnded = isEnd
    stream.onData?.(data, isEnd)
    if (!isEnd) this.replenishWindow(stream)
    this.removeIfEnded(stream)
  }

  /** Opens the stream's window again, unless the peer does not read our answers. */
  private replenishWindow(stream: Http2Stream): void {
    if (
      stream.receiveWindow > STREAM_WINDOW_BYTES / 2 ||
      stream.queuedBytes > HIGH_WATER_BYTES ||
      stream.isClosed
    )
      return
    this.putNumber(h2.WINDOW_UPDATE, stream.id, STREAM_WINDOW_BYTES - stream.receiveWindow)
    stream.receiveWindow = STREAM_WINDOW_BYTES
  }

  /** §5.1: a frame for a stream that is not open. */
  private onClosedStreamFrame(type: number, id: number): void {
    const isIdle = id % 2 === 0 || id > (this.isClient ? this.nextId - 1 : this.lastPeerId)
    faultIf(isIdle, 'PROTOCOL_ERROR', 'a frame of a stream that never was')
    // RST_STREAM and WINDOW_UPDATE may still be in flight when a stream closes.
    if (type !== h2.DATA && type !== h2.HEADERS) return
    const closure = this.closedStreams.closeCause(id)
    if (closure === 'reset') return
    faultIf(closure === 'skipped', 'PROTOCOL_ERROR', 'the ids of streams must grow')
    faultIf(type === h2.HEADERS, 'STREAM_CLOSED', 'headers of a closed stream')
    this.flood.countFrame()
    this.putReset(id, 'STREAM_CLOSED')
  }

  private onHeaderFragment(block: HeaderBlock): void {
    this.block = block.isComplete ? null : block
    if (!block.isComplete) return
    const { stream: id, endsStream } = block
    // Decode first: even a refused header block updates the HPACK dynamic table.
    const fields = this.headers.decode(block.bytes)
    const isNew = !this.isClient && id > this.lastPeerId
    const stream = isNew ? this.accept(id) : this.streams.get(id)
    if (stream === undefined) return this.onClosedStreamFrame(h2.HEADERS, id)
    if (stream.peerEnded) return this.refuse(stream, 'STREAM_CLOSED')
    if (isNew && (this.draining !== null || this.streams.size > STREAMS_MAX))
      return this.refuse(stream, 'REFUSED_STREAM')
    if (fields === null) return this.refuse(stream, 'ENHANCE_YOUR_CALM')
    if (block.dependsOnItself || !this.checkFields(stream, fields, endsStream))
      return this.refuse(stream, 'PROTOCOL_ERROR')
    // An interim response.
    if (!stream.hasHead) return this.flood.countFrame()
    stream.peerEnded = endsStream
    if (isNew) this.handlers.onStream?.(stream, fields, endsStream)
    else stream.onHeaders?.(fields, endsStream)
    this.removeIfEnded(stream)
  }

  private accept(id: number): Http2Stream {
    if (id > this.lastPeerId + 2) this.closedStreams.addGap(this.lastPeerId, id)
    if (id > SERVER_RENEWAL_ID && this.lastPeerId <= SERVER_RENEWAL_ID)
      this.requestReconnect('stream ids run out')
    this.lastPeerId = id
    return this.addStream(id)
  }

  /**
   * Validates received headers and advances the state of the peer's message (§8.1).
   * @returns false if the message is malformed
   */
  private checkFields(stream: Http2Stream, fields: readonly HeaderField[], isEnd: boolean): boolean {
    if (stream.hasHead) return isEnd && !isMalformed(fields, 'trailers') && stream.countContent(0, true)
    if (isMalformed(fields, this.isClient ? 'response' : 'request')) return false
    if (this.isClient && http2Field(fields, ':status')[0] === '1') return !isEnd
    stream.hasHead = true
    // Responses to HEAD and 304 responses have a content-length but no content.
    if (!(this.isClient && isEnd)) stream.contentLeft = parseContentLength(fields)
    return stream.countContent(0, isEnd)
  }

  /**
   * Resets a stream for a stream error (§5.4.2). This counts against the flood limit like a reset by the peer;
   * otherwise a peer could provoke unlimited resets.
   */
  private refuse(stream: Http2Stream, reason: Http2ErrorName): void {
    this.flood.countFrame()
    this.reset(stream, reason)
  }

  private onRstStream(id: number, payload: Buffer): void {
    faultIf(payload.length !== 4, 'FRAME_SIZE_ERROR', 'a reset has 4 bytes')
    const stream = this.streams.get(id)
    if (stream === undefined) return this.onClosedStreamFrame(h2.RST_STREAM, id)
    this.drop(stream)
    stream.markClosed(h2.errorName(payload.readUInt32BE(0)))
  }

  private onSettings({ flags, stream, payload }: Frame): void {
    faultIf(stream !== 0, 'PROTOCOL_ERROR', 'settings of a stream')
    if ((flags & h2.ACK) !== 0)
      return faultIf(payload.length > 0, 'FRAME_SIZE_ERROR', 'settings that answer, and ask')
    this.hasSettings = true
    let { streamWindow } = this
    for (const [name, value] of readSettings(payload, this.isClient))
      if (name === h2.SETTINGS_MAX_FRAME_SIZE) this.sender.frameBytes = value
      else if (name === h2.SETTINGS_HEADER_TABLE_SIZE) this.sender.limitTable(value)
      else if (name === h2.SETTINGS_MAX_CONCURRENT_STREAMS) this.peerStreamsMax = Math.min(value, STREAMS_MAX)
      else if (name === h2.SETTINGS_INITIAL_WINDOW_SIZE) streamWindow = value
    // §6.5.3: send the ACK before any data that uses the new window. The peer applies its settings only on reading the
    // ACK.
    this.output.frame(h2.SETTINGS, h2.ACK, 0, payload.subarray(0, 0))
    if (streamWindow !== this.streamWindow) this.changeWindows(streamWindow)
  }

  /** Applies a new initial window size, to open streams too (§6.9.2). */
  private changeWindows(bytes: number): void {
    const more = bytes - this.streamWindow
    this.streamWindow = bytes
    for (const stream of this.streams.values()) {
      stream.sendWindow += more
      faultIf(stream.sendWindow > h2.WINDOW_BYTES_MAX, 'FLOW_CONTROL_ERROR', 'a window is too large')
    }
    for (const stream of this.streams.values()) this.sender.add(stream)
  }

  private onWindowUpdate(id: number, payload: Buffer): void {
    faultIf(payload.length !== 4, 'FRAME_SIZE_ERROR', 'a window has 4 bytes')
    const more = payload.readUInt32BE(0) & 0x7fff_ffff
    if (id === 0) {
      faultIf(more === 0, 'PROTOCOL_ERROR', 'a window grows by nothing')
      if (this.sender.isBusy) this.flood.renew(this.streams.size)
      return this.sender.grow(more)
    }
    const stream = this.streams.get(id)
    if (stream === undefined) return this.onClosedStreamFrame(h2.WINDOW_UPDATE, id)
    if (more === 0) return this.reset(stream, 'PROTOCOL_ERROR')
    stream.sendWindow += more
    if (stream.sendWindow > h2.WINDOW_BYTES_MAX) return this.reset(stream, 'FLOW_CONTROL_ERROR')
    if (stream.hasQueuedData) this.flood.renew(this.streams.size)
    this.sender.add(stream)
  }

  private onGoAway({ stream: id, payload }: Frame): void {
    faultIf(id !== 0, 'PROTOCOL_ERROR', 'a goodbye on a stream')
    faultIf(payload.length < 8, 'FRAME_SIZE_ERROR', 'a goodbye is cut off')
    this.draining = `the ${this.isClient ? 'server' : 'client'} says goodbye`
    const last = payload.readUInt32BE(0) & h2.STREAM_ID_MAX
    const reason = payload.toString('utf8', 8) || h2.errorName(payload.readUInt32BE(4))
    // §6.8: the server has not processed streams above the last one.
    for (const stream of [...this.streams.values()])
      if (this.isClient && stream.id > last) {
        this.removeStream(stream)
        this.closedStreams.addReset(stream.id)
        stream.markClosed(reason)
      }
    if (this.streams.size === 0) this.closed(reason)
  }

  // ---- what goes

  putHeaders(stream: Http2Stream, block: Uint8Array, isEnd: boolean): void {
    this.flood.renew(this.streams.size)
    this.sender.headers(stream.id, block, isEnd)
    this.removeIfEnded(stream)
    this.afterEvent()
  }

  pump(stream: Http2Stream): void {
    this.flood.renew(this.streams.size)
    this.sender.add(stream)
    this.afterEvent()
  }

  reset(stream: Http2Stream, reason: Http2ErrorName): void {
    this.putReset(stream.id, reason)
    this.drop(stream)
    stream.markClosed(reason)
    this.afterEvent()
  }

  private putReset(id: number, reason: Http2ErrorName): void {
    this.closedStreams.addReset(id)
    this.putNumber(h2.RST_STREAM, id, h2.ERROR_NUMBERS[reason])
  }

  private putGoAway(lastId: number, reason: Http2ErrorName, text: string): void {
    const head = Buffer.alloc(8)
    head.writeUInt32BE(lastId, 0)
    head.writeUInt32BE(h2.ERROR_NUMBERS[reason], 4)
    this.output.frame(h2.GOAWAY, 0, 0, Buffer.concat([head, Buffer.from(text)]))
  }

  private putNumber(type: number, stream: number, value: number): void {
    const payload = Buffer.allocUnsafe(4)
    payload.writeUInt32BE(value)
    this.output.frame(type, 0, stream, payload)
  }

  private addStream(id: number): Http2Stream {
    const stream = new Http2Stream(this, id, { send: this.streamWindow, receive: STREAM_WINDOW_BYTES })
    this.streams.set(id, stream)
    return stream
  }

  /** Forgets a stream that both sides have ended. */
  private removeIfEnded(stream: Http2Stream): void {
    if (!stream.ended || !stream.peerEnded || stream.isClosed) return
    this.drop(stream)
    stream.markClosed(null)
  }

  private drop(stream: Http2Stream): void {
    this.removeStream(stream)
    if (this.draining !== null) this.drain(this.draining)
  }

  private removeStream(stream: Http2Stream): void {
    this.streams.delete(stream.id)
    this.sender.remove(stream)
  }

  private afterEvent(): void {
    if (this.output.size > 0) this.handlers.onOutput()
  }
}
