/** The slow way, without the shim: a call of `node:crypto` and one of `node:dgram` for each packet. */

import { createSocket, type RemoteInfo, type Socket } from 'node:dgram'
import { formatAddress, parseAddress } from '../../base/address/address.ts'
import { putI32le } from '../../base/bytes.ts'
import { onKernel } from '../../base/on-kernel.ts'
import { payloadWatcher } from '../../base/payload.ts'
import { ERRNO, hostError } from '../../host/host-error.ts'
import {
  type BatchCipher,
  type Carrier,
  type CarrierEvents,
  JOB_COUNTER,
  JOB_FROM,
  JOB_LENGTH,
  JOB_TO,
  JOB_WORDS,
  SOCKET_BUFFER_BYTES,
  TRAIN_OFFSET,
  TRAIN_SEGMENT_FIELD,
  TRAIN_SIZE_FIELD,
  TRAIN_WORDS,
} from './carrier.ts'
import { ENDPOINT_PORT, endpointAddress, makeEndpoint } from './endpoint.ts'
import { decrypt, encrypt, NONCE_BYTES, NOTHING, TAG_BYTES } from './primitives.ts'

/** Most datagrams that wait in this process, in each direction. */
const WAITING_MAX = 1_024

const nonce = new Uint8Array(NONCE_BYTES)

/** @param extraBytes - bytes of each input beyond its plain text */
const eachJob =
  (apply: typeof decrypt, extraBytes: number): BatchCipher['seal'] =>
  (key, from, to, jobs, count) => {
    for (let job = 0; job < count * JOB_WORDS; job += JOB_WORDS) {
      const start = jobs[job + JOB_FROM]!
      putI32le(nonce, 4, jobs[job + JOB_COUNTER]!)
      putI32le(nonce, 8, jobs[job + JOB_COUNTER + 1]!)
      const result = apply(
        key,
        nonce,
        from.subarray(start, start + jobs[job + JOB_LENGTH]! + extraBytes),
        NOTHING,
      )
      if (result === null) jobs[job + JOB_LENGTH] = -1
      else to.set(result, jobs[job + JOB_TO]!)
    }
  }

export const portableCipher: BatchCipher = { seal: eachJob(encrypt, 0), open: eachJob(decrypt, TAG_BYTES) }

/** The error for a UDP port that cannot be bound. @param errno - positive */
export const listenError = (port: number, errno: number): Error =>
  hostError(`listen on UDP port ${port}`, errno, {
    EADDRINUSE: {
      code: 'ERR_ADDR_IN_USE',
      meaning: 'another program has it',
      hint: 'change ListenPort, or leave it out',
    },
    EACCES: {
      code: 'ERR_PERMISSION',
      meaning: 'a port below 1024 needs root',
      hint: 'take a higher ListenPort',
    },
  })

/** Binds at once, since the lookup answers at once. @returns the socket, or a positive errno */
function bind(type: 'udp4' | 'udp6', port: number): Socket | number {
  const socket = onKernel(() =>
    createSocket({
      type,
      lookup: (address, _, done) => done(null, address, type === 'udp4' ? 4 : 6),
    }),
  )
  socket.once('listening', () => payloadWatcher?.carrier(socket))
  let errno = 0
  socket.once('error', (error: NodeJS.ErrnoException) => {
    errno = -(error.errno ?? -ERRNO.EINVAL)
  })
  socket.bind({ port, exclusive: true })
  if (errno === 0) return socket.removeAllListeners('error').unref()
  socket.close()
  return errno
}

export class PortableCarrier implements Carrier {
  readonly port: number
  readonly trains = new Int32Array(WAITING_MAX * TRAIN_WORDS)
  bytes = NOTHING
  /** `node:dgram` does not report to which address a datagram was sent. */
  readonly localOutlet = null
  private readonly socket: Socket
  private readonly hasIpv6: boolean
  private readonly events: CarrierEvents
  private readonly arrived: [Buffer, RemoteInfo][] = []
  private unsent = 0
  private isFull = false
  private wake: NodeJS.Immediate | null = null
  private isClosed = false

  constructor(port: number, events: CarrierEvents) {
    const both = bind('udp6', port)
    this.hasIpv6 = both !== ERRNO.EAFNOSUPPORT
    const socket = this.hasIpv6 ? both : bind('udp4', port)
    if (typeof socket === 'number') throw listenError(port, socket)
    this.socket = socket
    this.events = events
    this.port = socket.address().port
    try {
      socket.setRecvBufferSize(SOCKET_BUFFER_BYTES)
      socket.setSendBufferSize(SOCKET_BUFFER_BYTES)
    } catch {
      // Linux grants less than was asked; other systems refuse. Their default works, too.
    }
    socket.on('error', (error: NodeJS.ErrnoException) => events.failed('rx', error.code ?? error.message))
    socket.on('message', (datagram, from) => {
      if (this.arrived.length === WAITING_MAX) return events.failed('rx', 'ENOBUFS')
      this.arrived.push([datagram, from])
      this.wakeSoon()
    })
  }

  /** Waits for the end of this round of the event loop, so that one turn of the stack takes all its datagrams. */
  private wakeSoon(): void {
    this.wake ??= setImmediate(() => {
      this.wake = null
      this.events.ready()
    })
  }

  receive(): number {
    const arrived = this.arrived.splice(0)
    this.bytes = Buffer.concat(arrived.map(([datagram]) => datagram))
    let offset = 0
    for (const [i, [{ length }, { address, port }]] of arrived.entries()) {
      const endpoint = makeEndpoint(parseAddress(address.split('%', 1)[0]!)!, port)
      this.trains.set([...endpoint, offset, length, length], i * TRAIN_WORDS)
      offset += length
    }
    return arrived.length
  }

  send(bytes: Uint8Array, trains: Int32Array, first: number, end: number): number {
    for (let train = first; train < end; train++) {
      this.isFull = this.unsent >= WAITING_MAX
      if (this.isFull) return train
      const at = train * TRAIN_WORDS
      const address = endpointAddress(trains, at)
      const host = `${this.hasIpv6 && address.family === 4 ? '::ffff:' : ''}${formatAddress(address)}`
      const start = trains[at + TRAIN_OFFSET]!
      // Node may send later, when the caller has used its memory again.
      const copy = Buffer.from(bytes.subarray(start, start + trains[at + TRAIN_SIZE_FIELD]!))
      const size = trains[at + TRAIN_SEGMENT_FIELD]!
      for (let offset = 0; offset < copy.length; offset += size) {
        this.unsent++
        this.socket.send(copy.subarray(offset, offset + size), trains[at + ENDPOINT_PORT], host, this.onSent)
      }
    }
    return end
  }

  private readonly onSent = (error: NodeJS.ErrnoException | null): void => {
    this.unsent--
    if (this.isClosed) return
    if (error !== null) this.events.failed('tx', error.code ?? error.message)
    if (this.isFull) this.wakeSoon()
  }

  close(): void {
    this.isClosed = true
    if (this.wake !== null) clearImmediate(this.wake)
    this.socket.close()
  }
}
