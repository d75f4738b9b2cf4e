/**
 * The "duplex" driver: a link over any node:stream Duplex that carries one IP packet per chunk, such as tuntap2's
 * `Tun`, a tunnel endpoint or a test pair. Each packet is copied once in each direction, because a program may keep a
 * chunk indefinitely.
 */
import type { Duplex } from 'node:stream'
import { putU16 } from '../base/bytes.ts'
import { type Counters, declareCounters, NO_MEMORY, PROTOCOL, TALLY } from '../base/counters.ts'
import { StackError } from '../base/errors.ts'
import { ETHERTYPE_IPV4, ETHERTYPE_IPV6, MTU_MAX, MTU_MIN } from '../base/wire.ts'
import { makeError, makeHangup } from '../streams/condition.ts'
import type { LinkInfo } from '../streams/link-info.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'
import { messageBytes } from '../streams/mblk/message.ts'
import { messageFrom, readMessage } from '../streams/mblk/pullup.ts'
import { isHighPriority, M_DATA } from '../streams/mblk/types.ts'
import { type AnyDriver, builtIn, type DriverInfo } from '../streams/module.ts'
import { putnext } from '../streams/putnext.ts'
import { canputnext, getq, putbq, putq, type Queue, qenable } from '../streams/queue.ts'
import { driverControl } from './driver-control.ts'

/** Options of {@link makeDuplexDriver}. */
export interface DuplexOptions {
  /** Largest packet in bytes, 68 to 65,535; 1,500 by default. */
  readonly mtu?: number
  /** Whether each chunk begins with 4 bytes of flags and protocol (struct tun_pi without IFF_NO_PI); false by default. */
  readonly protocolHeader?: boolean
}

/** struct tun_pi of linux/if_tun.h: flags, then the EtherType. */
const PI_BYTES = 4
const ETHERTYPE = { 4: ETHERTYPE_IPV4, 6: ETHERTYPE_IPV6 } as const

const COUNTERS = declareCounters({
  'rx-packets': TALLY,
  'rx-bytes': TALLY,
  'tx-packets': TALLY,
  'tx-bytes': TALLY,
  'rx-empty': PROTOCOL,
  'rx-too-long': PROTOCOL,
  'rx-not-ip': PROTOCOL,
  'rx-no-buffers': NO_MEMORY,
  'rx-not-bytes': TALLY,
  'tx-too-long': PROTOCOL,
})

/** State of an open duplex link. @sealed */
export interface DuplexLink {
  readonly duplex: Duplex
  readonly info: LinkInfo
  readonly headerBytes: number
  readonly counters: Counters<(typeof COUNTERS.names)[number]>
  /** The duplex's write buffer is full. Cleared by `drain`. */
  waiting: boolean
  /** Reading from the duplex is paused until the read queue drains. */
  paused: boolean
  gone: boolean
  readonly detach: () => void
}

/**
 * Creates a driver over a duplex. It can be opened once, and closing the stream destroys the duplex. The duplex's
 * events come from Node's event loop, so the runtime's `wake` must schedule a turn.
 * @throws StackError `ERR_BAD_CONFIG` if the MTU is out of range
 * @example
 * ```js
 * import { Duplex } from 'node:stream'
 * import { makeDuplexDriver, parseCaptureFilter } from 'putnext/driver'
 *
 * const duplex = new Duplex({ objectMode: true, read() {}, write(_packet, _encoding, done) { done() } })
 * const driver = makeDuplexDriver(duplex)
 * const filter = parseCaptureFilter('tcp port 80')
 * console.log(driver.name, typeof filter)
 * ```
 * Output:
 * ```text
 * duplex function
 * ```
 */
export function makeDuplexDriver(duplex: Duplex, options: DuplexOptions = {}): AnyDriver {
  const { mtu = 1_500, protocolHeader = false } = options
  if (!Number.isInteger(mtu) || mtu < MTU_MIN || mtu > MTU_MAX)
    throw new StackError('ERR_BAD_CONFIG', `duplex: mtu must be ${MTU_MIN} to ${MTU_MAX}, not ${mtu}`)
  let opened = false
  const driver: DriverInfo<DuplexLink> = builtIn({
    driver: true,
    name: 'duplex',
    hiwat: 256 * 1024,
    lowat: 64 * 1024,
    open: q => {
      if (opened || duplex.destroyed)
        throw new StackError('ERR_BUSY', 'this duplex was opened before: a driver is made for each')
      opened = true
      return attach(q, duplex, { mtu, capabilities: 0, up: true }, protocolHeader ? PI_BYTES : 0)
    },
    close: ({ state }) => {
      state.gone = true
      state.detach()
      // Ignore errors: the duplex may still emit one while it is destroyed, and no other listener is left.
      duplex.on('error', () => {})
      duplex.destroy()
    },
    read: { put: putnext, service: readService },
    write: { put: writePut, service: writeService },
    counters: ({ counters }) => counters,
    describe: ({ info, headerBytes, waiting, gone }) => ({
      ...info,
      up: !gone,
      gone,
      protocolHeader: headerBytes > 0,
      waiting,
    }),
  })
  return driver
}

function attach(q: Queue<DuplexLink>, duplex: Duplex, info: LinkInfo, headerBytes: number): DuplexLink {
  // Flowing mode preserves chunk boundaries, whereas read() would join buffered chunks.
  const onData = (chunk: unknown): void => receive(q, link, chunk)
  const onDrain = (): void => {
    link.waiting = false
    qenable(q.other)
  }
  const onEnd = (): void => markDown(q, link, null)
  const onError = (error: Error): void => markDown(q, link, error)
  const detach = (): void => {
    duplex.off('data', onData).off('drain', onDrain)
    duplex.off('end', onEnd).off('close', onEnd).off('error', onError)
  }
  const link: DuplexLink = {
    duplex,
    info,
    headerBytes,
    counters: q.stream.runtime.drops.counters(COUNTERS, q),
    waiting: false,
    paused: false,
    gone: false,
    detach,
  }
  duplex.on('drain', onDrain).on('end', onEnd).on('close', onEnd).on('error', onError)
  duplex.on('data', onData)
  return link
}

/** The duplex ended or failed: the stream is notified once, from the run queue. */
function markDown(q: Queue<DuplexLink>, link: DuplexLink, error: Error | null): void {
  if (link.gone) return
  link.gone = true
  const { arena } = q.stream.runtime
  const mp =
    error === null ? makeHangup(arena) : makeError(arena, 'ERR_DEVICE_GONE', `duplex: ${error.message}`)
  if (mp !== null) putq(q, mp)
  qenable(q.other)
}

function readService(q: Queue<DuplexLink>): void {
  for (let mp = getq(q); mp !== null; mp = getq(q)) {
    if (!isHighPriority(mp) && !canputnext(q)) {
      putbq(q, mp)
      break
    }
    putnext(q, mp)
  }
  const link = q.state
  if (!link.paused || q.zero.count > q.zero.lowat) return
  link.paused = false
  link.duplex.resume()
}

/** Called from Node's event loop. Puts the packet on the read queue, and pauses the duplex if that is full. */
function receive(q: Queue<DuplexLink>, link: DuplexLink, chunk: unknown): void {
  const { counters, headerBytes, info } = link
  if (!(chunk instanceof Uint8Array)) {
    counters['rx-not-bytes']++
    return
  }
  const size = chunk.length - headerBytes
  const version = size > 0 ? chunk[headerBytes]! >> 4 : 0
  if (size <= 0) counters['rx-empty']++
  else if (size > info.mtu) counters['rx-too-long']++
  else if (version !== 4 && version !== 6) counters['rx-not-ip']++
  else {
    const mp = messageFrom(q.stream.runtime.arena, chunk, headerBytes, chunk.length, 'edge')
    if (mp === null) {
      counters['rx-no-buffers']++
      return
    }
    counters['rx-packets']++
    counters['rx-bytes'] += size
    putq(q, mp)
    if (!q.zero.full) return
    link.paused = true
    link.duplex.pause()
  }
}

function writePut(q: Queue<DuplexLink>, mp: Mblk): void {
  const link = q.state
  if (mp.type !== M_DATA) return driverControl(q, mp, { ...link.info, up: !link.gone })
  if (q.first !== null || link.waiting) return putq(q, mp)
  transmit(link, mp)
}

function writeService(q: Queue<DuplexLink>): void {
  const link = q.state
  while (!link.waiting || link.gone) {
    const mp = getq(q)
    if (mp === null) return
    transmit(link, mp)
  }
}

/** @param mp - consumed */
function transmit(link: DuplexLink, mp: Mblk): void {
  const { counters, headerBytes, info, duplex } = link
  const size = messageBytes(mp)
  if (link.gone || size === 0) return freemsg(mp)
  if (size > info.mtu) {
    counters['tx-too-long']++
    return freemsg(mp)
  }
  const chunk = new Uint8Array(headerBytes + size)
  readMessage(mp, 0, chunk, headerBytes, size, 'edge')
  freemsg(mp)
  if (headerBytes > 0) {
    const type = ETHERTYPE[chunk[headerBytes]! >> 4 === 6 ? 6 : 4]
    putU16(chunk, 2, type)
  }
  counters['tx-packets']++
  counters['tx-bytes'] += size
  link.waiting = !duplex.write(chunk)
}
