/**
 * The native shim: its calls as TypeScript sees them, and where the binary is found. Importing this file loads
 * nothing; everything that needs no device works without the binary.
 *
 * All calls are synchronous and return a value >= 0, or `-errno` (see {@link errnoName}). They throw only for an
 * argument of the wrong type, or when a thread cannot return to its network namespace.
 */

import { existsSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { StackError } from '../base/errors.ts'
import { otherRuntime, USE_NODE } from '../base/other-runtime.ts'
import { linuxHint } from './host-error.ts'
import { BUNDLE_HINT, IS_BUNDLED, PACKAGE_ROOT } from './package-path.ts'

/** A handle from {@link ShimPorts.attach}. Once the port is detached, the handle stays invalid (`-EBADF`). */
export type PortId = number

/**
 * Called exactly once per readiness event.
 * @param status - 0, or `-errno` if polling stopped on an error (`-EBADF`: the device is gone)
 * @param events - a mask of {@link POLL_READABLE}, {@link POLL_WRITABLE} and {@link POLL_DISCONNECT}
 */
export type ReadyCallback = (status: number, events: number) => void

/** The data path: a descriptor joined to an arena, batched reads and writes, readiness. */
export interface ShimPorts {
  /**
   * Joins a non-blocking descriptor to an arena. On success the port owns `fd`.
   * @param desc - the descriptor array, see the `DESC_` constants; at least {@link DESC_WORDS} words
   * @param clock - `clock[0]` is set by every exchange to {@link Shim.now}
   * @returns port; `-EBADF` no such arena, `-EINVAL`, `-EEXIST` fd is attached already, `-EPERM` fd cannot be polled
   */
  attach(fd: number, arena: number, desc: Int32Array, clock: Float64Array, ready: ReadyCallback): PortId
  /** Stops polling and closes the descriptor before it returns. */
  detach(port: PortId): number
  /** Polls for `events`, level-triggered; the loop stays alive while polling unless `portRef(port, 0)`. */
  pollStart(port: PortId, events: number): number
  pollStop(port: PortId): number
  portRef(port: PortId, on: 0 | 1): number
  /** For `us` µs from now, the event loop polls its descriptors without sleeping. This does not keep it alive. */
  stayAwake(port: PortId, us: number): number
  /** @returns a timerfd on the clock of {@link Shim.now}, to be attached */
  timerOpen(): number
  /** Makes the timer readable in `us` µs and not before; with 0, never. */
  timerSet(fd: number, us: number): number
  /**
   * Maps `bytes` as region `slot` (1 to {@link REGION_COUNT} - 1), for the next exchange only. The caller must keep
   * `bytes` alive until then.
   */
  pin(port: PortId, slot: number, bytes: Uint8Array): number
  /**
   * Writes `txCount` packets, then reads up to `rxMax` packets, stopping early if none is left. If nothing was read and
   * `timeoutUs` is not 0, waits up to that long for input and reads again. If writing stopped with EAGAIN, room to
   * write also ends the wait. The results are in the descriptor array.
   * @param timeoutUs - 0 never waits, -1 waits without limit and blocks this thread
   * @returns head blocks used; `-EINVAL` for a descriptor outside its memory, `-EBADF` no such port
   */
  exchange(port: PortId, txCount: number, rxMax: number, timeoutUs: number): number
  /**
   * Calls writev(2) once on a stream socket. Writes `count` fragments, at most {@link STREAM_FRAGMENT_MAX}, given as
   * `[region, offset, length]` triples starting at word `at` of the descriptor array.
   * @returns bytes written, or -errno
   */
  streamWrite(port: PortId, at: number, count: number): number
  /** Calls readv(2) once, into fragments of region 0. @returns bytes read, 0 at EOF, or -errno */
  streamRead(port: PortId, at: number, count: number): number
  /** Closes a descriptor that no port owns (`-EBUSY` if one does). */
  fdClose(fd: number): number
  /** @returns another descriptor of the same open file, which is closed on exec */
  fdDuplicate(fd: number): number
}

/** Arenas and bulk work on bytes. */
export interface ShimMemory {
  /** Keeps `bytes` alive and in place until released; its buffer must never be transferred or resized. */
  bindArena(bytes: Uint8Array): number
  /** Fails with `-EBUSY` while a port uses the arena. */
  releaseArena(arena: number): number
  /**
   * Computes the Internet checksum sum (RFC 1071) over big-endian 16-bit words. An odd last byte is padded with zero.
   * @param initial - initial partial sum, 0 to 2^31-1
   * @returns the sum folded to 16 bits, not complemented
   */
  checksum(arena: number, offset: number, length: number, initial: number): number
  checksumBytes(bytes: Uint8Array, offset: number, length: number, initial: number): number
  /** memmove inside an arena; the ranges may overlap. */
  copyWithin(arena: number, to: number, from: number, length: number): number
  copyBytes(to: Uint8Array, toOffset: number, from: Uint8Array, fromOffset: number, length: number): number
}

/** TUN devices. `tun.ts` wraps these calls with readable errors. */
export interface ShimTun {
  /**
   * Opens `/dev/net/tun` in a network namespace and names the interface (`TUNSETIFF`).
   * @param namespace - path as `/run/netns/NAME`, or '' for the current one
   * @param flags - `IFF_TUN` and friends; with `IFF_MULTI_QUEUE` a second call opens another queue
   */
  tunOpen(namespace: string, name: string, flags: number): number
  tunOffload(fd: number, bits: number): number
  tunVnetHdrSize(fd: number, bytes: number): number
  /** Absent in an older addon. */
  tunGetVnetHdrSize?(fd: number): number
  tunFeatures(fd: number): number
  tunName(fd: number): string | number
  tunSndbuf(fd: number, bytes: number): number
  tunPersist(fd: number, on: 0 | 1): number
}

type FileArguments = [
  operation: number,
  ids: Uint32Array,
  numbers: BigInt64Array,
  name: string,
  data: string,
  pieces: readonly Uint8Array[],
]

/** Calls to the file system with a user's identity; see `file-calls.ts`. */
export interface ShimFiles {
  fileCall(...call: FileArguments): number | string
  /** The shim's only asynchronous call. If it returns 0, `done` later receives the result. */
  fileCallLater(...call: [...FileArguments, done: (result: number | string) => void]): number
}

/** Packet sockets; see `packet.ts`. */
export interface ShimPacket {
  /** @param namespace - path, or '' for the current one @returns a socket that receives nothing yet */
  packetOpen(namespace: string): number
  /** Calls setsockopt(2) with an integer value. */
  packetOption(fd: number, level: number, option: number, value: number): number
  /** Adds a membership of type `PACKET_MR_*`. `high` is the first 16 bits of the MAC address, `low` the other 32. */
  packetJoin(fd: number, index: number, type: number, high: number, low: number): number
  /** Binds the socket to an interface, which starts reception. */
  packetBind(fd: number, index: number): number
  /** Joins a bound socket to a group that shares the frames. @param mode - `PACKET_FANOUT_*` @returns the group */
  packetFanout(fd: number, group: number, mode: number): number
  /** Replaces the socket's filter. @param program - classic BPF, as an array of `struct sock_filter` */
  packetFilter(fd: number, program: Uint8Array): number
  /** Reads one frame. @param origin - gets the index of its interface, and its `PACKET_*` type @returns bytes read */
  packetReceive(fd: number, bytes: Uint8Array, origin: Int32Array): number
  /** Reads one frame. @param facts - gets its time and origin; see packet-tap.ts @returns its whole length */
  packetCapture(fd: number, bytes: Uint8Array, facts: Int32Array): number
  /** @returns the frames that passed the filter and found no room, since the last call */
  packetDropped(fd: number): number
}

/** Batches for WireGuard. `src/stack/driver/wireguard/carrier.ts` has the words of jobs and trains. */
export interface ShimTunnels {
  /** @returns 1 if this Node exports OpenSSL's ChaCha20-Poly1305, else 0. Older binaries lack this call. */
  aeadAvailable?(): number
  /** Encrypts, and puts a tag behind each text. Input and output must be the same bytes, or not overlap. */
  aeadSeal(key: Uint8Array, from: Uint8Array, to: Uint8Array, jobs: Int32Array, count: number): number
  /** Decrypts. A job whose tag is wrong gets the length -1, and its output must not be used. */
  aeadOpen(key: Uint8Array, from: Uint8Array, to: Uint8Array, jobs: Int32Array, count: number): number
  /** Opens a non-blocking socket on all addresses; with family 6, on those of IPv4 too. @param port - 0 for any */
  udpOpen(family: 4 | 6, port: number): number
  udpPort(fd: number): number
  /** Calls sendmmsg(2) once, with at most 64 trains. @returns trains sent, or the `-errno` of the first */
  udpSend(
    fd: number,
    family: 4 | 6,
    bytes: Uint8Array,
    trains: Int32Array,
    first: number,
    count: number,
  ): number
  /** Calls recvmmsg(2) once. Each of `count` trains has an equal share of `bytes`. @returns trains received */
  udpReceive(fd: number, bytes: Uint8Array, trains: Int32Array, count: number): number
}

/** Network namespaces, and access to files and netlink inside them. */
export interface ShimNamespaces {
  /** Creates a namespace and binds it to a new file. The calling thread stays in its own namespace. */
  nsCreate(path: string): number
  nsDelete(path: string): number
  /** Moves this thread into the namespace permanently. */
  nsEnter(path: string): number
  /** Makes a directory a shared mount, as ip-netns(8) does with `/run/netns`. */
  nsShareDirectory(path: string): number
  /**
   * Reads (`write` = 0) or writes (`write` = 1) a file once inside a namespace, such as a file under `/proc/sys/net`.
   */
  nsFile(namespace: string, file: string, bytes: Uint8Array, write: 0 | 1): number
  netlinkOpen(namespace: string, protocol: number): number
  /** Sends a request (none if empty) and receives one datagram without waiting (`-EAGAIN`: no more). */
  netlinkTalk(fd: number, request: Uint8Array, reply: Uint8Array): number
}

/** Unix stream sockets, and memory that two processes map. Sockets are non-blocking. */
export interface ShimIpc {
  /** Listens on a path. The socket file's mode follows the umask. */
  unixListen(path: string, backlog: number): number
  unixConnect(path: string): number
  /** Listens on an abstract name (unix(7)) of a network namespace. @param namespace - path, or '' for the current one */
  abstractListen(namespace: string, name: string): number
  abstractConnect(namespace: string, name: string): number
  unixAccept(fd: number): number
  /** @param into - receives the two descriptors of a connected socket pair */
  unixPair(into: Int32Array): number
  /** @param into - receives the peer's process id and user id */
  unixPeer(fd: number, into: Int32Array): number
  /** Sends one byte that carries a descriptor (unix(7), SCM_RIGHTS), or none if `fd` is -1. */
  sendDescriptor(socket: number, fd: number): number
  /** Receives a byte with its descriptor. Fails with `-EBADMSG` if it carries none, or `-ECONNRESET` at EOF. */
  receiveDescriptor(socket: number): number
  /** Creates anonymous memory (memfd_create(2)) with a sealed size. */
  memoryMake(bytes: number): number
  /** @returns the memory, which is unmapped when garbage-collected; or -errno */
  memoryMap(fd: number, bytes: number): ArrayBuffer | number
  /** Like {@link memoryMap}, for zeroed memory of this process alone. The kernel accounts only the pages in use. */
  memoryReserve(bytes: number): ArrayBuffer | number
  /** Maps a file over whole pages of {@link memoryReserve}. With -1 for `fd`, it frees them, and they read as zeros. */
  memoryReplace(pages: Uint8Array, fd: number): number
  /** Not in the addon: takes the place of {@link memoryMap} for a node that shares its process. @throws StackError */
  mapForNode?(fd: number, bytes: number): Uint8Array
}

/** Starting and ending other programs. */
export interface ShimProcesses {
  /** @param into - receives the read and write descriptors, both close-on-exec */
  pipeMake(into: Int32Array): number
  closeOnExec(fd: number): number
  /** Descendants whose parent ends become children of this process (prctl(2), PR_SET_CHILD_SUBREAPER). */
  adoptOrphans(): number
  /**
   * @returns the reaped child's pid; 0 if no child has ended or the next to reap is `except`; `-ECHILD` without
   * children
   */
  reapChild(except: number): number
  /** setsid(2). */
  newSession(): number
}

/** Pseudo-terminals and serial lines; see `terminal.ts`. */
export interface ShimTerminals {
  /** @param master - an open `/dev/ptmx` @returns the path of its other end, which can be opened from now on */
  terminalUnlock(master: number): string | number
  terminalResize(fd: number, columns: number, rows: number): number
  /** Makes erasing a character remove all of its bytes (`IUTF8`). */
  terminalUtf8(fd: number): number
  /** Calls cfmakeraw(3). @param speed - if not 0, also sets 8N1 at this speed, without flow control or modem lines */
  terminalRaw(fd: number, speed: number): number
}

/** Calls for a thread that emulates links in real time. An older addon lacks them. */
export interface ShimPace {
  /** Asks for a scheduler slice of `us` µs, which children do not inherit. Linux before 6.12 ignores it. */
  shortenSlice?(us: number): number
  /** Notes the time of each SIGURG from now on, unless that signal has a handler. */
  watchUrgent?(): number
  /** @returns {@link Shim.now} at the process's last SIGURG; 0 if there was none */
  urgedAt?(): number
  /** @returns the time in µs that this thread's event loop has turned without work because of `stayAwake` */
  awakeUs?(): number
}

/** The native addon. Programs only pass it on. */
export interface Shim {
  readonly '~shim'?: never
}

export interface Shim
  extends ShimProcesses,
    ShimPace,
    ShimTerminals,
    ShimPorts,
    ShimFiles,
    ShimMemory,
    ShimTun,
    ShimPacket,
    ShimTunnels,
    ShimNamespaces,
    ShimIpc {
  /** Reads CLOCK_BOOTTIME in microseconds. It is monotonic and includes time that the machine was suspended. */
  now(): number
  /** Asks the kernel to send `signal` to this process when its parent ends (prctl(2), PR_SET_PDEATHSIG). */
  parentDeathSignal(signal: number): number
  /** Takes an exclusive flock(2) on an open file, without waiting. @returns `-EAGAIN` if it is already locked */
  fileLock(fd: number): number
}

// Word offsets in the descriptor array; native-shims/exchange.h has the same table.
/** out: packets written */
export const DESC_TX_DONE = 0
/** out: the errno, positive, of the packet at which writing stopped; 0 if none */
export const DESC_TX_ERRNO = 1
/** out: number of leading spill blocks that hold packet tails, or {@link SPILL_PAIRED} */
export const DESC_SPILL_USED = 2
/** out: the positive errno that ended reading: 0 (limit reached), EAGAIN (no more packets), EINTR, or a device error */
export const DESC_RX_ERRNO = 3
/** in: capacity of a head block in bytes */
export const DESC_HEAD_CAPACITY = 4
/** in: capacity of a spill block in bytes */
export const DESC_SPILL_CAPACITY = 5
/**
 * in: number of spill blocks; reading stops when all are used. With 0, packets larger than a head block are truncated.
 */
export const DESC_SPILL_COUNT = 6
/** in: word index of the packets to write: per packet `[n, region, offset, length, ...]`, n from 1 to 64 */
export const DESC_TX_BASE = 7
/** in: word index of the head blocks' arena offsets; out: the same words hold the packets' lengths */
export const DESC_RX_BASE = 8
/** in: word index of the spill blocks' arena offsets; a packet longer than its head block uses the next spill block */
export const DESC_SPILL_BASE = 9
/** out: bytes written */
export const DESC_TX_BYTES = 10
/** out: bytes read */
export const DESC_RX_BYTES = 11
/** in: non-zero for a socket, which transfers several packets per call */
export const DESC_SOCKET = 12
/** in: word index where a packet socket stores each frame's VLAN tag (type << 16 | TCI, 0 for none); 0 to disable */
export const DESC_TAG_BASE = 13
/** in: a `SPLIT_` value, or 0, to write each TCP super-segment as ordinary packets. Only for a TUN with virtio headers */
export const DESC_SPLIT = 14
export const SPLIT_READ_ONLY = 1
/** Each header stands in front of its payload while it is written, so no other thread may read the packets' bytes. */
export const SPLIT_IN_PLACE = 2
/** In place of a `SPLIT_` value: equal UDP datagrams of one flow are written as one GSO packet. */
export const JOIN_DATAGRAMS = 3
/** out: packets that the device got; more than {@link DESC_TX_DONE} after splitting */
export const DESC_TX_PACKETS = 15
/** The areas start at or after this index. */
export const DESC_WORDS = 16
/** Value of {@link DESC_SPILL_USED} when each packet continues in the spill block of its index, modulo their count. */
export const SPILL_PAIRED = -1
/** The length for a head block that stayed empty between two packets. */
export const NO_PACKET = -1

/** Number of regions that a fragment can refer to. Region 0 is the arena; the others are pinned. */
export const REGION_COUNT = 64
/** Maximum fragments per packet. */
export const FRAGMENT_MAX = 64

/** Maximum fragments per {@link ShimPorts.streamWrite}. */
export const STREAM_FRAGMENT_MAX = 512

export const POLL_READABLE = 1
export const POLL_WRITABLE = 2
export const POLL_DISCONNECT = 4

/** The hint for a system on which compiling the shim would help. */
export const buildHint = (root: string = PACKAGE_ROOT): string =>
  `build it with: ${root}scripts/build-shim (needs a C compiler)`

/** The hint that messages give when the shim is missing. */
export function shimHint(root: string = PACKAGE_ROOT): string {
  const runtime = otherRuntime(process.versions)
  if (runtime !== null) return `${runtime} cannot load the native addon: ${USE_NODE}`
  if (process.platform !== 'linux') return linuxHint()
  return IS_BUNDLED ? BUNDLE_HINT : buildHint(root)
}

/**
 * Detects Node's C library from its diagnostic report. Excludes the report's network section, which would block on a
 * reverse lookup for every open connection.
 */
export function libcName(): 'glibc' | 'musl' {
  const report: typeof process.report & { excludeNetwork?: boolean } = process.report
  const before = report.excludeNetwork ?? false
  report.excludeNetwork = true
  try {
    const { header } = report.getReport() as { header?: { glibcVersionRuntime?: string } }
    return header?.glibcVersionRuntime === undefined ? 'musl' : 'glibc'
  } finally {
    report.excludeNetwork = before
  }
}

/** A shortcut for the common case: {@link libcName} takes about 10 ms. */
function hasMappedGlibc(): boolean {
  try {
    return readFileSync('/proc/self/maps', 'latin1').includes('/libc.so.6')
  } catch {
    return false
  }
}

let libc: string | undefined

/**
 * Yields candidate paths of the binary, best first. A clone's own build matches its sources; the prebuilt ones may not.
 * @param root - the package's directory, ending in a slash
 */
export function* shimCandidates(root: string = PACKAGE_ROOT): Generator<string> {
  yield `${root}build/putnext.node`
  libc ??= hasMappedGlibc() ? 'glibc' : libcName()
  yield `${root}prebuilds/linux-${process.arch}-${libc}/putnext.node`
}

/** Node's error for loading an addon under its permission model without `--allow-addons`. */
const ADDONS_DISABLED = 'ERR_DLOPEN_DISABLED'
const ADDONS_HINT = 'start Node with --allow-addons, or without --permission'
/** The words of glibc and musl for a file that may not be mapped as code. */
const NOT_EXECUTABLE = /failed to map segment|Operation not permitted/
const NOEXEC_HINT = 'install Putnext on a file system that is not mounted with noexec'

/** No binary of the shim exists for this system. The message has the hint too, since many callers show nothing else. */
export class ShimNotFound extends StackError {
  static readonly REASON = 'no native addon found'

  constructor(hint: string) {
    super('ERR_SHIM_MISSING', `${ShimNotFound.REASON}; ${hint}`, { hint })
  }
}

/**
 * Loads the shim.
 * @param root - the package's directory, ending in a slash
 * @throws {@link StackError} `ERR_SHIM_MISSING` when there is no binary, or none that this system can load;
 * `ERR_PERMISSION` when Node may load no addons
 */
export function loadShim(root: string = PACKAGE_ROOT): Shim {
  const hint = shimHint(root)
  if (process.platform !== 'linux') {
    throw new StackError('ERR_SHIM_MISSING', `the native addon is for Linux, this is ${process.platform}`, {
      hint,
    })
  }
  // The addon calls libuv, and Bun aborts at the first such call.
  if (otherRuntime(process.versions) !== null) throw new StackError('ERR_SHIM_MISSING', hint, { hint })
  let found = ''
  let cause: unknown
  for (const path of shimCandidates(root)) {
    if (!existsSync(path)) continue
    found = path
    try {
      return createRequire(import.meta.url)(path) as Shim
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === ADDONS_DISABLED)
        throw new StackError('ERR_PERMISSION', 'this Node may not load the native addon', {
          hint: ADDONS_HINT,
          cause: error,
        })
      cause = error
    }
  }
  if (found === '') throw new ShimNotFound(hint)
  const reason = (cause as Error).message
  const remedy = NOT_EXECUTABLE.test(reason) ? NOEXEC_HINT : hint
  const text = reason.includes(found) ? reason : `${found}: ${reason}`
  throw new StackError('ERR_SHIM_MISSING', `the native addon does not load: ${text}`, {
    hint: remedy,
    cause,
  })
}

/** Loads the shim, or returns `null` where {@link loadShim} would throw. */
export function tryShim(root: string = PACKAGE_ROOT): Shim | null {
  try {
    return loadShim(root)
  } catch (error) {
    if (error instanceof StackError) return null
    throw error
  }
}

/** The folder `build` may hold an addon that is older than the sources. @throws StackError `ERR_SHIM_MISSING` */
export function requireShimCall(shim: Shim, call: keyof Shim): void {
  if (shim[call] === undefined)
    throw new StackError('ERR_SHIM_MISSING', 'the native addon is older than this program', {
      hint: shimHint(),
    })
}
