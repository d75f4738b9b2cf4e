/**
 * Captures on the kernel's side of a link with libpcap, through the optional package `cap`. Writes the same file format
 * as the "capture" module.
 */

import { StackError } from '../base/errors.ts'
import { loadOptionalPackage, type OptionalPackage } from '../host/optional-package.ts'
import { socketsOf } from '../host/process/processes.ts'
import { tryShim } from '../host/shim.ts'
import type { CaptureSink } from '../module/capture/capture-options.ts'
import type { CaptureTotals } from '../module/capture/capture-recording.ts'
import { CaptureRing } from '../module/capture/capture-ring.ts'
import {
  interfaceBlock,
  LINKTYPE_RAW,
  PACKET_HEADER_BYTES,
  packetBlockBytes,
  putPacketBlock,
  sectionBlock,
  statisticsBlock,
} from '../module/capture/pcapng.ts'

export interface KernelCaptureOptions {
  /** Interface name, in the caller's network namespace. */
  readonly interface: string
  readonly sink: CaptureSink
  /** Filter in full pcap-filter(7) syntax. Empty captures everything. */
  readonly filter?: string
  /** Maximum bytes captured per packet. Default and upper limit: 65,535. */
  readonly snaplen?: number
  /** Stop after this many packets. Default: 0, for no limit. */
  readonly packets?: number
  /** Size of libpcap's buffer in bytes; a packet may take 64 KiB of it. Default: 10 MiB. */
  readonly bufferBytes?: number
  /** A source of packets in place of libpcap. */
  readonly socket?: CapSocket
  /** Overrides how the package is loaded, for tests. */
  readonly load?: (name: 'cap') => OptionalPackage
}

/** A running capture. */
export interface KernelCapture {
  /** Settles when the capture ends: on {@link stop}, at its packet limit, or on an error of its socket. */
  readonly done: Promise<CaptureTotals>
  readonly stop: () => CaptureTotals
}

/** The part of the package `cap` that we use. */
export interface CapSocket {
  open(device: string, filter: string, bufferBytes: number, packet: Buffer): string
  close(): void
  /** Packets that the kernel has dropped. `cap` lacks this. */
  drops?(): number
  setMinBytes?(bytes: number): void
  on(event: 'packet', listener: (bytes: number, truncated: boolean) => void): void
  on(event: 'error', listener: (error: Error) => void): void
}

/** Link types by the names that `cap` has for them. */
const LINK_TYPES: Readonly<Record<string, number>> = {
  NULL: 0,
  ETHERNET: 1,
  IEEE802_11_RADIO: 127,
  LINKTYPE_LINUX_SLL: 113,
  RAW: LINKTYPE_RAW,
}
const SNAPLEN_MAX = 65_535
const WRITE_EVERY_MS = 20

const wallClockUs = (): number => Math.round((performance.timeOrigin + performance.now()) * 1_000)

/**
 * Starts a capture on an interface of the kernel. Packets wait for 20 ms at most before they are written. Those that
 * find a buffer full count as `notRecorded`. The package `cap` aborts the process if the interface goes down.
 * @throws StackError `ERR_NOT_SUPPORTED` without the package, `ERR_NOT_FOUND` or `ERR_PERMISSION` for the interface,
 * `ERR_BAD_CONFIG` for the filter
 */
export function startKernelCapture(options: KernelCaptureOptions): KernelCapture {
  const { sink, packets = 0, snaplen = SNAPLEN_MAX } = options
  const packet = Buffer.alloc(SNAPLEN_MAX)
  const socket = openSocket(options, packet)
  const ring = new CaptureRing(4 * 1024 * 1024, 0)
  const totals: CaptureTotals = { seen: 0, recorded: 0, bytes: 0, notRecorded: 0 }
  const write = (): void => ring.drain(bytes => sink.write(bytes))
  const { promise: done, resolve: settle, reject: fail } = Promise.withResolvers<CaptureTotals>()
  // Avoid an unhandled rejection: a caller that ignores `done` gets the failure from `stop`.
  done.catch(() => {})
  let running = true
  const stop = (): CaptureTotals => {
    if (!running) return totals
    running = false
    clearInterval(timer)
    totals.notRecorded += socket.drops?.() ?? 0
    totals.seen = totals.recorded + totals.notRecorded
    socket.close()
    try {
      write()
      if (totals.failure === undefined)
        sink.write(statisticsBlock(0, wallClockUs(), totals.seen, totals.notRecorded))
      sink.close?.()
      settle(totals)
    } catch (error) {
      totals.failure ??= (error as Error).message
      fail(error)
    }
    return totals
  }
  const timer = setInterval(() => {
    try {
      write()
    } catch (error) {
      totals.failure = (error as Error).message
      fail(error)
      stop()
    }
  }, WRITE_EVERY_MS)
  socket.on('error', error => {
    fail(
      new StackError('ERR_DEVICE_GONE', `capture on ${options.interface}: ${error.message}`, {
        cause: error,
      }),
    )
    stop()
  })
  socket.on('packet', size => {
    if (!running) return
    const captured = Math.min(size, snaplen)
    const at = ring.reserve(packetBlockBytes(captured))
    if (at < 0) {
      totals.notRecorded++
      return
    }
    const timeUs = wallClockUs()
    const fields = { interfaceId: 0, timeUs, captured, original: size, flags: 0, comment: null }
    putPacketBlock(ring.bytes, at, fields)
    ring.bytes.set(packet.subarray(0, captured), at + PACKET_HEADER_BYTES)
    totals.recorded++
    totals.bytes += captured
    if (packets > 0 && totals.recorded >= packets) stop()
  })
  return { done, stop }
}

function libpcapSocket(options: KernelCaptureOptions): CapSocket {
  const loaded = (options.load ?? loadOptionalPackage)('cap')
  if (loaded.kind === 'missing')
    throw new StackError(
      'ERR_NOT_SUPPORTED',
      `captures of the kernel's side need the package "cap": ${loaded.reason}`,
      {
        hint: loaded.remedy,
      },
    )
  const { Cap } = loaded.exports as { Cap: new () => CapSocket }
  return withDropCount(new Cap())
}

/** Adds `drops`. `cap` hides its descriptor, so we look for the packet socket that `open` adds to the process. */
function withDropCount(cap: CapSocket): CapSocket {
  const shim = tryShim()
  if (shim === null) return cap
  const open = cap.open.bind(cap)
  let fd: number | undefined
  return Object.assign(cap, {
    open(...parameters: Parameters<CapSocket['open']>) {
      const before = socketsOf('self')
      const linkName = open(...parameters)
      // Asking fails for other kinds of socket, and resets the count, which began before the filter was set.
      fd = [...socketsOf('self')].find(
        ([name, each]) => !before.has(name) && shim.packetDropped(each) >= 0,
      )?.[1]
      return linkName
    },
    drops: () => (fd === undefined ? 0 : Math.max(0, shim.packetDropped(fd))),
  })
}

function openSocket(options: KernelCaptureOptions, packet: Buffer): CapSocket {
  const { sink, snaplen = SNAPLEN_MAX, filter = '', bufferBytes = 10 * 1024 * 1024 } = options
  const socket = options.socket ?? libpcapSocket(options)
  let linkName: string
  try {
    linkName = socket.open(options.interface, filter, bufferBytes, packet)
  } catch (cause) {
    options.socket?.close()
    throw cause instanceof StackError ? cause : captureError(options.interface, cause as Error)
  }
  // Deliver each packet immediately instead of in batches.
  socket.setMinBytes?.(0)
  sink.write(sectionBlock())
  sink.write(
    interfaceBlock(options.interface, snaplen, "the kernel's side", LINK_TYPES[linkName] ?? LINKTYPE_RAW),
  )
  return socket
}

/** Classifies a libpcap error by its message, because libpcap reports errors only as text. */
function captureError(name: string, cause: Error): StackError {
  const text = `capture on ${name}: ${cause.message}`
  if (/permi/i.test(cause.message))
    return new StackError('ERR_PERMISSION', text, { cause, hint: 'this needs CAP_NET_RAW: run it as root' })
  if (/no such device|doesn't exist|not up/i.test(cause.message))
    return new StackError('ERR_NOT_FOUND', text, { cause })
  return new StackError('ERR_BAD_CONFIG', text, { cause })
}
