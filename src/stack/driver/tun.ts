/**
 * The "tun", "tap" and "ethernet" drivers, for kernel devices that carry IP packets or Ethernet frames. The write
 * queue's service procedure is the whole data path: one native call writes all queued packets and reads all received
 * ones. A received packet lands in a 2 KiB block and overflows into a chained 64 KiB block. So small packets do not pin
 * large blocks, and a super-segment is never copied.
 */

import { isGroupMac, type MacAddress, parseMac } from '../base/address/mac.ts'
import { type Counters, declareCounters, limit, NO_MEMORY, PROTOCOL, SPLIT, TALLY } from '../base/counters.ts'
import { StackError } from '../base/errors.ts'
import { after, milliseconds } from '../base/time.ts'
import type { Timer } from '../base/timers.ts'
import { ETHERNET_HEADER_SIZE } from '../base/wire.ts'
import { type CaptureWatch, watchCaptures } from '../host/capture-watch.ts'
import { ERRNO, errnoName } from '../host/host-error.ts'
import { openPacketSocket } from '../host/packet.ts'
import { NO_PACKET, POLL_READABLE, POLL_WRITABLE, type Shim } from '../host/shim.ts'
import { openTun, type TunDevice } from '../host/tun.ts'
import { makeError, makeHangup } from '../streams/condition.ts'
import { driverFlush } from '../streams/flush.ts'
import { ackIoctl, nakIoctl, readIoctl } from '../streams/ioctl.ts'
import {
  CTL_LINK_QUERY,
  controlCode,
  LINK_FRAMES,
  LINK_SPLITS,
  LINK_USO,
  makeLinkInfo,
} from '../streams/link-info.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import { cutDatagrams } from '../streams/mblk/datagrams.ts'
import { type Mblk, OFFLOAD_CSUM_VALID } from '../streams/mblk/mblk.ts'
import { messageBytes } from '../streams/mblk/message.ts'
import { M_CTL, M_DATA, M_FLUSH, M_IOCTL } from '../streams/mblk/types.ts'
import { builtIn, type DriverInfo } from '../streams/module.ts'
import { putnext, qreply } from '../streams/putnext.ts'
import { FLUSHALL, flushq, getq, putbq, putq, type Queue, qenable, WR } from '../streams/queue.ts'
import { acceptsRead, fitsRead, READ_PACKETS, readCost } from '../streams/read-bound.ts'
import type { Stream } from '../streams/stream.ts'
import { InputWait } from './input-wait.ts'
import { hasNestedOffload, NestedOffload } from './nested-offload.ts'
import { ReadPause } from './read-pause.ts'
import { TunBatch } from './tun-batch.ts'
import { SegmentJoiner } from './tun-join.ts'
import { type DeviceKind, linkCapabilities, parseTunOptions, type TunOpenOptions } from './tun-options.ts'

export type { DeviceKind }

import { readVirtioHeader, VIRTIO_COUNTERS } from './virtio.ts'
import { restoreTag } from './vlan.ts'

const { EAGAIN, EINTR, EINVAL, EIO, ENETDOWN, ENODEV, ENOBUFS, ENOMEM, ENXIO } = ERRNO

/** Packets up to this size in bytes are assumed to be a whole request or reply, or the last part of one. */
const SHORT_BYTES = 1_400
/** Size of a bare acknowledgment with timestamps, in IPv6 and Ethernet. */
const ACK_BYTES = 86
/** A device is under load while it writes this many packets, in batches, within this many µs. */
const LOAD_PACKETS = 2_000
const LOAD_US = 100_000
/** Packets read at a time under load. The peer then works on some answers while the node makes the next. */
const LOAD_READS = 32

/** Services that the driver needs from its process. */
export interface TunHost {
  readonly shim: Shim
  /** The shim's number for the runtime's arena. */
  readonly arenaId: number
  /** Called whenever the device is ready, with its write queue. Must enable that and run the stack. */
  readonly onReady: (q: Queue<Tun>) => void
}

const OFFLOAD_LIMITS = declareCounters({
  refused: limit(
    'cpu',
    'refused by the kernel, so offload was turned off',
    'set "offload: off" for the link, and repeat the run',
    'GSO packet',
  ),
})

export const TUN_COUNTERS = declareCounters({
  'rx-packets': TALLY,
  'rx-bytes': TALLY,
  'tx-packets': TALLY,
  'tx-bytes': TALLY,
  exchanges: TALLY,
  'rx-super': TALLY,
  'tx-super': TALLY,
  'rx-finished-here': TALLY,
  'rx-super-unknown': limit(
    'skipped',
    'of an unknown kind dropped',
    'turn off the segmentation offload of that protocol at the sender',
    'GSO packet',
  ),
  'rx-empty': PROTOCOL,
  'rx-cut': PROTOCOL,
  'rx-full': SPLIT,
  'rx-no-buffers': NO_MEMORY,
  'rx-errors': PROTOCOL,
  'tx-errors': SPLIT,
  'tx-empty': PROTOCOL,
  'tx-refused-offload': SPLIT,
  'tx-no-buffers': NO_MEMORY,
  'tx-waits': TALLY,
  ...VIRTIO_COUNTERS,
})
export type TunCounters = Counters<(typeof TUN_COUNTERS.names)[number]>

/** The kernel's interface, as the driver's owner has last seen it. */
export interface InterfaceState {
  readonly name: string
  /** The reason why the interface carries no packets; null if it does. */
  readonly down: 'down' | 'no carrier' | null
  /** Whether the link reports itself as up to the modules above. */
  readonly isUsable: boolean
  /** MTU to report, in bytes. The device's own may be larger. */
  readonly mtu: number
  readonly deviceMtu: number
}

/** State of one open TUN or TAP stream. */
export class Tun {
  readonly host: TunHost
  readonly kind: DeviceKind
  /** Bytes in front of the IP packet. */
  readonly linkBytes: number
  readonly options: TunOpenOptions
  readonly device: TunDevice
  readonly batch: TunBatch
  readonly nested: NestedOffload
  /** The hardware address that the stream receives for; null for all. */
  readonly mac: MacAddress | null
  readonly counters: TunCounters
  readonly port: number
  readonly retry: Timer
  readonly pause = new ReadPause()
  readonly wait = new InputWait()
  /** Enabled `LINK_*` bits. Some are cleared if the kernel refuses a GSO packet. */
  capabilities = 0
  gone = false
  /** Whether TCP segments are joined, where the device has the offload. */
  joinsSegments: boolean
  readonly joiner: SegmentJoiner = new SegmentJoiner(this)
  /** Sees each packet that the kernel refuses to write. */
  onRefused: ((mp: Mblk) => void) | null = null
  /** Null unless the owner follows the interface. */
  seen: InterfaceState | null = null
  /** Whether the link's report could not be sent for lack of a block. */
  isLinkInfoPending = false
  private readonly writeQueue: Queue<Tun>
  /** Packets passed up in this run, as `readCost` counts them. Those beyond the bound wait on the read queue. */
  passed = 0
  /** Whether the event loop has reported the device since the last run. */
  polled = false
  /** The device is full, so nothing is written to it. */
  waitingToWrite = false
  /** Whether an exchange has moved a packet since the loop last began to poll. If so, more may follow soon. */
  active = false
  /**
   * Whether the last exchange emptied the device and read at most one packet. If so, the next packet probably comes
   * alone.
   */
  sparse = true
  /** Packets written in batches since a time in µs, and the time until which the device counts as under load. */
  readonly load = { packets: 0, since: Number.NEGATIVE_INFINITY, until: Number.NEGATIVE_INFINITY }

  constructor(q: Queue<Tun>, host: TunHost, kind: DeviceKind, options: TunOpenOptions) {
    this.counters = q.stream.runtime.drops.counters(TUN_COUNTERS, q)
    this.host = host
    this.kind = kind
    this.joinsSegments = kind !== 'ethernet'
    this.linkBytes = kind === 'tun' ? 0 : ETHERNET_HEADER_SIZE
    this.options = options
    this.mac = parseMac(options.mac ?? '')
    const up = q.isRead ? q : q.other
    this.writeQueue = WR(q)
    WR(q).level = q.scheduler.devices
    this.nested = new NestedOffload(mp => deliverOrDefer(up, mp))
    this.device = this.openDevice()
    const runtime = q.stream.runtime
    const hasHeader = this.device.vnetHeaderBytes !== 0
    this.batch = new TunBatch(runtime.arena, host.shim, hasHeader, kind === 'ethernet')
    this.setCapabilities(linkCapabilities(this.device, kind))
    if (kind !== 'ethernet' && this.device.offloads === 0)
      this.batch.expectAtMost(this.linkBytes + options.mtu)
    const { desc } = this.batch
    // Every exchange updates the stack's cached time.
    const { recent } = runtime
    const port = host.shim.attach(this.device.fd, host.arenaId, desc, recent, status => this.ready(q, status))
    if (port < 0) {
      host.shim.fdClose(this.device.fd)
      this.batch.close()
      throw new StackError('ERR_HOST', `cannot attach ${describeDevice(this)}: ${errnoName(-port)}`)
    }
    this.port = port
    this.batch.setPort(port)
    this.retry = runtime.timer(q, () => {
      this.waitingToWrite = false
      host.shim.pollStart(this.port, POLL_READABLE)
      if (this.isLinkInfoPending) sendLinkInfo(WR(q))
      qenable(WR(q))
    })
    host.shim.pollStart(port, POLL_READABLE)
  }

  setCapabilities(capabilities: number): void {
    this.capabilities = capabilities
    this.batch.splits = capabilities === 0 && this.batch.vnet
  }

  /** Sets the interface's state before the first exchange, and before any module has asked for it. */
  initState(state: InterfaceState): void {
    this.applyState(state)
    if (this.kind !== 'ethernet' && this.device.offloads === 0)
      this.batch.expectAtMost(this.linkBytes + state.deviceMtu)
  }

  /** Reports a change of the interface upstream. Call it from the event loop, since it runs the stack. */
  onStateChange(state: InterfaceState): void {
    const hasChanged = state.isUsable !== this.seen?.isUsable || state.mtu !== this.options.mtu
    this.applyState(state)
    if (!hasChanged) return
    sendLinkInfo(this.writeQueue)
    this.host.onReady(this.writeQueue)
  }

  /** As {@link onStateChange}, for an interface that is gone. A packet socket would notice that only at its next write. */
  onRemoved(): void {
    this.fail(this.writeQueue, ENODEV)
    this.host.onReady(this.writeQueue)
  }

  private applyState(state: InterfaceState): void {
    // The kernel sends packets up to the device's MTU, and none of them may be cut.
    if (state.deviceMtu > Math.min(this.options.mtu, state.mtu)) this.batch.expectLong()
    this.options.mtu = state.mtu
    this.seen = state
  }

  private openDevice(): TunDevice {
    const { host, kind, options } = this
    if (kind === 'ethernet') {
      const device = openPacketSocket(host.shim, options)
      options.mtu = Math.min(options.mtu, device.mtu)
      return device
    }
    const device = openTun(host.shim, { ...options, kind })
    if (options.joinDatagrams !== true || (linkCapabilities(device, kind) & LINK_USO) !== 0) return device
    host.shim.fdClose(device.fd)
    throw new StackError('ERR_BAD_CONFIG', `${device.name} cannot join datagrams: the kernel has no USO`, {
      hint: 'remove "joinDatagrams", or use Linux 6.2 or later',
    })
  }

  private ready(q: Queue<Tun>, status: number): void {
    // libuv reports every socket error as EBADF, even if the interface is only down for now. A later read shows the
    // cause.
    if (status < 0 && this.kind === 'ethernet') this.backOff(q)
    else if (status < 0) this.fail(q, -status)
    if (this.waitingToWrite) {
      this.waitingToWrite = false
      this.host.shim.pollStart(this.port, POLL_READABLE)
    }
    this.polled = true
    this.host.onReady(WR(q))
  }

  /** Stops polling and retries after a delay. */
  backOff(q: Queue<Tun>): void {
    if (this.gone) return
    this.host.shim.pollStop(this.port)
    const { clock, timers } = q.stream.runtime
    timers.arm(this.retry, after(clock.now(), milliseconds(50)))
  }

  /** The device is gone, or cannot be read any more: the stream is notified once, and polling ends. */
  fail(q: Queue<Tun>, errno: number): void {
    if (this.gone) return
    this.gone = true
    this.host.shim.pollStop(this.port)
    const arena = q.stream.runtime.arena
    const text = `${describeDevice(this)}: ${errnoName(errno)}`
    q.stream.runtime.event('error', 'tun.gone', text)
    const error = makeError(arena, 'ERR_DEVICE_GONE', text)
    if (error !== null) putnext(q.isRead ? q : q.other, error)
    const hangup = makeHangup(arena)
    if (hangup !== null) putnext(q.isRead ? q : q.other, hangup)
  }
}

const describeDevice = ({ device, kind }: Tun): string =>
  kind === 'ethernet' ? `interface ${device.name}` : `${kind.toUpperCase()} device ${device.name}`

/**
 * Creates the driver declaration for one process and one runtime.
 * @param kind - also the driver's name; "tap" and "ethernet" carry frames and need the "ether" module
 */
export function tunDriver(host: TunHost, kind: DeviceKind = 'tun'): DriverInfo<Tun> {
  return builtIn({
    name: kind,
    driver: true,
    isConnectionless: true,
    // Room for one burst to the device. A 64 KiB GSO packet counts in full.
    hiwat: 4 * 1024 * 1024,
    lowat: 1024 * 1024,
    open: (q, options) => new Tun(q, host, kind, parseTunOptions(options, kind)),
    close: q => {
      const tun = q.state
      q.stream.runtime.timers.cancel(tun.retry)
      tun.gone = true
      host.shim.detach(tun.port)
      tun.batch.close()
    },
    read: { put: putnext },
    write: { put: writePut, service },
    counters: tun => tun.counters,
    describe: tun => ({
      device: tun.seen?.name ?? tun.device.name,
      namespace: tun.options.namespace ?? '',
      mtu: tun.options.mtu,
      capabilities: tun.capabilities,
      gone: tun.gone,
    }),
  })
}

/** Watches the Ethernet interface below a stream for captures. @returns null for any other driver */
export function watchDevice({ bottom: { state } }: Stream): CaptureWatch | null {
  if (!(state instanceof Tun) || state.kind !== 'ethernet') return null
  return watchCaptures(state.host.shim, state.options.namespace ?? '', state.device.fd)
}

function writePut(q: Queue<Tun>, mp: Mblk): void {
  switch (mp.type) {
    case M_DATA:
      if (q.state.gone) return freemsg(mp)
      if (q.state.joinsSegments && q.state.joiner.join(q, mp)) return
      return putq(q, mp)
    case M_FLUSH:
      q.state.joiner.end()
      return driverFlush(q, mp)
    case M_IOCTL: {
      const { command } = readIoctl(mp)
      const { kind } = q.state
      if (command === `${kind}.info`) return ackIoctl(q, mp, { ...q.state.device, mtu: q.state.options.mtu })
      return nakIoctl(
        q,
        mp,
        new StackError('ERR_IOCTL', `${kind} knows no request "${command}"`, { hint: `try ${kind}.info` }),
      )
    }
    case M_CTL:
      if (controlCode(mp) === CTL_LINK_QUERY) sendLinkInfo(q)
      return freemsg(mp)
    default:
      freemsg(mp)
  }
}

function sendLinkInfo(q: Queue<Tun>): void {
  const tun = q.state
  const capabilities = tun.batch.splits ? LINK_SPLITS : tun.capabilities
  const info = { mtu: tun.options.mtu, capabilities, up: !tun.gone && tun.seen?.isUsable !== false }
  const mp = makeLinkInfo(q.stream.runtime.arena, info)
  // IP would never learn that the link is up again, so retry.
  tun.isLinkInfoPending = mp === null
  if (mp === null) tun.backOff(q)
  else qreply(q, mp)
}

/** Runs one exchange with the kernel, and re-enables the queue while packets are left to write or read. */
function service(q: Queue<Tun>): void {
  const tun = q.state
  if (tun.gone) {
    flushq(q, FLUSHALL)
    flushq(q.other, FLUSHALL)
    return
  }
  const { batch, counters } = tun
  batch.begin()
  if (q.first !== null) gather(q, tun)
  // Any output caused by the packets read in this exchange enables this procedure again.
  q.wantsReader = true
  const rxCapacity = batch.fill()
  if (rxCapacity === 0) waitForBuffers(q, tun)
  const readsOne = expectsOne(q, tun)
  const passes = q.scheduler.waitingReaders === 0 || tun.polled || isTimerDue(q)
  tun.polled = false
  const hasBacklog = q.other.first !== null
  const reads = tun.pause.allowsRead(batch.txCount > 0) && !hasBacklog && passes
  const rxMax = reads ? Math.min(rxCapacity, readsOne ? 1 : isUnderLoad(q, tun) ? LOAD_READS : rxCapacity) : 0
  // The kernel handles each packet within the write. After an ACK, it even sends a local peer's next segments on this
  // CPU, which makes a node that has fallen behind its sender slower still.
  const got = tun.host.shim.exchange(tun.port, batch.txCount, rxMax, 0)
  counters.exchanges++
  if (got < 0) return tun.fail(q, -got)
  const written = batch.txCount === 0 ? 0 : completeWrites(q, tun)
  tun.passed = 0
  const { pace, recent } = q.stream.runtime
  if (pace !== null && rxMax > 0)
    pace.inputWaitUs = tun.wait.recordRead(got, got > 0 && batch.rxErrno === 0, recent[0]!, pace.awaySince)
  if (got > 0) deliver(q, tun, got)
  else if (hasBacklog && passes) deliverQueued(q.other, tun)
  if (pace !== null) pace.inputWaitUs = 0
  if (hasBacklog) qenable(q)
  tun.sparse = reads && (readsOne ? got === 0 : got <= 1)
  if (written + got > 0) tun.active = true
  const ended = batch.rxErrno
  tun.pause.recordRead(batch.rxBytes, ended === EAGAIN)
  if (ended !== 0 && ended !== EAGAIN && ended !== EINTR) return readFailed(q, tun, ended)
  // After a lone short packet, do not read again now. The exchange that sends the answer, or else the next poll, reads.
  const readsOn = got > 0 && got === rxMax && !(readsOne && batch.rxBytes <= SHORT_BYTES)
  if ((readsOn || q.first !== null) && !tun.waitingToWrite) qenable(q)
}

/**
 * Whether to stop reading after one packet, so that the answer is not delayed by a read that finds nothing.
 * False on a socket, where one call reads all packets, and when a timer is due, because timers must see all input
 * first.
 */
function expectsOne(q: Queue<Tun>, { batch, kind, sparse }: Tun): boolean {
  return sparse && batch.txCount === 0 && kind !== 'ethernet' && !isTimerDue(q)
}

const isTimerDue = ({ stream: { runtime } }: Queue<Tun>): boolean => runtime.timers.isDue(runtime.recent[0]!)

/** Moves queued packets into the batch, each with its virtio header. */
function gather(q: Queue<Tun>, tun: Tun): void {
  const { batch, counters } = tun
  tun.joiner.end()
  while (q.first !== null && batch.fits(q.first)) {
    const mp = getq(q)!
    if (mp.cont !== null || mp.wptr - mp.rptr > ACK_BYTES) tun.pause.recordDataSent()
    if (mp.rptr === mp.wptr && messageBytes(mp) === 0) {
      // The exchange would treat an empty packet as a descriptor error.
      counters['tx-empty']++
      freemsg(mp)
    } else if (!batch.vnet && !needsNoVirtioHeader(mp)) {
      counters['tx-refused-offload']++
      freemsg(mp)
    } else if (!batch.add(mp)) {
      counters['tx-no-buffers']++
    }
  }
  if (batch.txCount > 1 && (tun.capabilities & (LINK_USO | LINK_FRAMES)) === LINK_USO) updateLoad(q, tun)
}

const isUnderLoad = (q: Queue<Tun>, { load }: Tun): boolean => q.stream.runtime.recent[0]! < load.until

/** The kernel's captures and filters see joined datagrams as one packet, so a link must ask, and be under load. */
function updateLoad(q: Queue<Tun>, { batch, load, options }: Tun): void {
  const now = q.stream.runtime.recent[0]!
  load.packets += batch.txCount
  if (load.packets >= LOAD_PACKETS) {
    if (now - load.since < LOAD_US) load.until = now + LOAD_US
    load.packets = 0
    load.since = now
  }
  if (now < load.until && options.joinDatagrams === true) batch.joinDatagrams()
}

/** Whether a packet can be sent without a virtio header. */
const needsNoVirtioHeader = (mp: Mblk): boolean => (mp.offload & ~OFFLOAD_CSUM_VALID) === 0

function completeWrites(q: Queue<Tun>, tun: Tun): number {
  const { batch, counters } = tun
  const { written: done, packetsWritten, txBytes } = batch
  const copies = q.stream.runtime.arena.copies.kernel
  counters['tx-packets'] += packetsWritten
  counters['tx-bytes'] += txBytes
  copies.bytes += txBytes
  copies.calls += packetsWritten
  counters['tx-super'] += batch.release(done)
  if (done === batch.txCount) return done
  const errno = batch.txErrno
  if (errno === EAGAIN) {
    counters['tx-waits']++
    tun.waitingToWrite = true
    tun.host.shim.pollStart(tun.port, POLL_READABLE | POLL_WRITABLE)
  } else if (errno !== EINTR) {
    dropRefused(q, tun, errno)
  }
  // Requeue unwritten packets at the front, last first, to preserve their order.
  for (let mp = batch.takeLast(); mp !== null; mp = batch.takeLast()) putbq(q, mp)
  return done
}

/** Drops the packet that the kernel refused to write. */
function dropRefused(q: Queue<Tun>, tun: Tun, errno: number): void {
  const mp = tun.batch.takeFirst()
  if (mp === null) return
  tun.counters['tx-errors']++
  tun.onRefused?.(mp)
  // Unless its owner follows the interface, this is how a packet socket learns that the interface was removed.
  if (errno === ENXIO) tun.fail(q, errno)
  if (errno === EINVAL && mp.gsoSize !== 0 && (tun.capabilities & ~LINK_FRAMES) !== 0) {
    // Kernels from 6.10.3 on refuse some GSO packets. Disable offloads and warn once.
    tun.setCapabilities(tun.capabilities & LINK_FRAMES)
    q.stream.runtime.drops.at(OFFLOAD_LIMITS, q.stream.name).refused++
    q.stream.runtime.event(
      'warn',
      'tun.offload-refused',
      `${tun.device.name}: the kernel refuses GSO packets (EINVAL); going on without offload`,
    )
    sendLinkInfo(q)
  }
  freemsg(mp)
}

function deliver(q: Queue<Tun>, tun: Tun, got: number): void {
  const { batch, counters } = tun
  const copies = q.stream.runtime.arena.copies.kernel
  const { rxBytes } = batch
  copies.bytes += rxBytes
  counters['rx-bytes'] += rxBytes
  for (let i = 0; i < got; i++) {
    const size = batch.sizeOf(i)
    if (size === NO_PACKET) continue
    counters['rx-packets']++
    copies.calls++
    const mp = batch.take(i, size)
    if (mp.cont !== null) counters['rx-super']++
    const drop = pullHeader(tun, mp, size)
    if (drop === null) receive(q.other, tun, mp, batch.tagOf(i))
    else {
      counters[drop]++
      freemsg(mp)
    }
  }
}

/** Takes off the virtio header. @returns the reason to drop the packet, if there is one */
function pullHeader({ batch, linkBytes }: Tun, mp: Mblk, size: number): keyof TunCounters | null {
  if (batch.detectTruncation(size)) return 'rx-cut'
  return batch.vnet ? readVirtioHeader(mp, size, linkBytes) : size === 0 ? 'rx-empty' : null
}

/** @param mp - consumed; @param tag - the VLAN tag that the kernel took off, 0 for none */
function receive(up: Queue<Tun>, tun: Tun, mp: Mblk, tag: number): void {
  const { counters, linkBytes } = tun
  const packet = tag === 0 ? mp : restoreTag(mp, tag)
  if (packet === null) counters['rx-no-buffers']++
  else if (!hasNestedOffload(packet, linkBytes) || isOtherHost(tun, packet)) deliverOrDefer(up, packet)
  else {
    counters['rx-finished-here']++
    const drop = tun.nested.finish(packet, linkBytes)
    if (drop !== null) counters[drop]++
  }
}

/**
 * Whether a frame is for another MAC address, such as kernel tunnel traffic on a shared interface. "ether" drops these,
 * so skip their offload work.
 */
function isOtherHost({ mac }: Tun, { bytes, rptr }: Mblk): boolean {
  if (mac === null) return false
  const high = (bytes[rptr]! << 8) | bytes[rptr + 1]!
  const low = (bytes[rptr + 2]! << 24) | (bytes[rptr + 3]! << 16) | (bytes[rptr + 4]! << 8) | bytes[rptr + 5]!
  return !isGroupMac(high) && (high !== mac.high || low !== mac.low)
}

/** Passes a packet up, or makes it wait if this run has reached its bound. */
function deliverOrDefer(up: Queue<Tun>, mp: Mblk): void {
  const tun = up.state
  const cost = mp.gsoSize === 0 && mp.cont === null ? 1 : readCost(mp, tun.linkBytes !== 0)
  tun.passed += cost
  if (tun.passed <= READ_PACKETS) return passUp(up, mp)
  let rest = cost > READ_PACKETS ? cutDatagrams(mp, READ_PACKETS) : mp
  for (let part = rest; part !== null; part = rest) {
    rest = part.next
    putq(up, part)
  }
  qenable(up.other)
}

/** Takes the place of a read while packets of an earlier one wait. */
function deliverQueued(up: Queue<Tun>, tun: Tun): void {
  while (up.first !== null) {
    const cost = readCost(up.first, tun.linkBytes !== 0)
    tun.passed += cost
    if (!fitsRead(tun.passed, cost)) break
    passUp(up, getq(up)!)
  }
  tun.active = true
}

function passUp(up: Queue<Tun>, mp: Mblk): void {
  if (acceptsRead(up)) return putnext(up, mp)
  up.state.counters['rx-full']++
  up.stream.runtime.drops.countOverrun(up)
  freemsg(mp)
}

function readFailed(q: Queue<Tun>, tun: Tun, errno: number): void {
  tun.counters['rx-errors']++
  // These errors are transient: the interface is down (EIO) or memory is short. Any other (EBADFD) is fatal.
  const passes = errno === EIO || errno === ENOBUFS || errno === ENOMEM
  // A packet socket reports ENETDOWN instead of EIO.
  if (passes || (tun.kind === 'ethernet' && errno === ENETDOWN)) tun.backOff(q)
  else if (tun.kind === 'ethernet' && errno === EINVAL) skipUndescribed(q, tun)
  else tun.fail(q, errno)
}

/**
 * Continues reading at once after the kernel dropped a GSO packet that no virtio header can describe, such as SCTP.
 */
function skipUndescribed(q: Queue<Tun>, tun: Tun): void {
  if (tun.counters['rx-super-unknown']++ === 0)
    q.stream.runtime.event(
      'warn',
      'tun.super-unknown',
      `${tun.device.name}: GSO packets of an unknown kind are lost; for SCTP, run "ethtool -K DEVICE tx-sctp-segmentation off" at the sender`,
    )
  tun.waitingToWrite = false
  tun.host.shim.pollStart(tun.port, POLL_READABLE)
  qenable(q)
}

/** No block is free to read into, so retry in a millisecond instead of spinning. */
function waitForBuffers(q: Queue<Tun>, tun: Tun): void {
  tun.counters['rx-no-buffers']++
  tun.host.shim.pollStop(tun.port)
  q.stream.runtime.timers.arm(tun.retry, after(q.stream.runtime.clock.now(), milliseconds(1)))
}
