/**
 * The "bypass" module sits right above a device that carries Ethernet frames to another process on this host. Large
 * frames go through memory that both processes map, and the device carries only a "note", a small frame that says where
 * they are.
 * Large frames thus stay in order with all other frames, and a cut cable stops them too. Each is copied only once,
 * because routers and switches on the path pass the same memory on.
 * Small frames that wait together share a note too: see bundles.ts.
 * While a tool such as tcpdump captures either end of the link, all frames go through the device. So do the frames
 * of a sender whose device has a qdisc, and those for which the file system has no memory left.
 */

import { i32le, putI32le } from '../base/bytes.ts'
import { type Counters, declareCounters, NO_MEMORY, PROTOCOL, TALLY } from '../base/counters.ts'
import { StackError } from '../base/errors.ts'
import { after, milliseconds } from '../base/time.ts'
import type { Timer } from '../base/timers.ts'
import { ETHERNET_HEADER_SIZE } from '../base/wire.ts'
import type { CaptureWatch } from '../host/capture-watch.ts'
import type { SharedFiles } from '../host/shared-memory.ts'
import { flushAsAsked } from '../streams/flush.ts'
import { allocb, freemsg } from '../streams/mblk/alloc.ts'
import { HEADROOM_BYTES } from '../streams/mblk/arena.ts'
import { copyBytes } from '../streams/mblk/copy.ts'
import type { Mblk, UniqueMblk } from '../streams/mblk/mblk.ts'
import { messageBytes } from '../streams/mblk/message.ts'
import { isHighPriority, M_DATA, M_FLUSH } from '../streams/mblk/types.ts'
import { builtIn, type ModuleInfo } from '../streams/module.ts'
import { putnext } from '../streams/putnext.ts'
import { canputnext, getq, putbq, putq, type Queue, qenable } from '../streams/queue.ts'
import { fitsRead, holdsRead, READ_PACKETS, readCost } from '../streams/read-bound.ts'
import type { Stream } from '../streams/stream.ts'
import { FILES_MAX, SLOT_BYTES, SLOTS, SLOTS_BYTES, Slots, STATES_BYTES, slotAt } from './slots.ts'
import { readVirtioHeader, VIRTIO_COUNTERS, VIRTIO_HEADER_SIZE, writeVirtioHeader } from './virtio.ts'

/** Smallest frame, in bytes, sent through shared memory. Below this, the kernel's copies cost less than a note. */
const LARGE_BYTES = 4_096
/** Interval between checks for a packet capture. Each check wakes an idle node. */
const CAPTURE_CHECK = milliseconds(500)
/** Pause after a refused reservation, before the next try. */
const RESERVE_PAUSE = milliseconds(1_000)

const TYPE = 12
/** High byte of a note's EtherType: IEEE 802 local experimental, which no kernel parses. */
const DOORBELL_TYPE_HIGH = 0x88
const DOORBELL_TYPE_LOW = 0xb5
/** Most frames announced by one note. */
const FRAMES_MAX = 16
/** Maximum notes processed per batch. */
const DOORBELLS_MAX = 4
// Offsets in each frame's entry, which follows the note's header: place (file and slot), frame number, frame size.
const SLOT = 0
const NUMBER = 4
const SIZE = 8
export const ENTRY_BYTES = 12
const DOORBELL_BYTES_MAX = ETHERNET_HEADER_SIZE + FRAMES_MAX * ENTRY_BYTES

const COUNTERS = declareCounters({
  'frames-out': TALLY,
  'frames-passed-on': TALLY,
  'frames-in': TALLY,
  /** Large frames that went through the device, because of a capture or a root qdisc. */
  'frames-captured': TALLY,
  'bundled-out': TALLY,
  'bundled-in': TALLY,
  'bundle-malformed': PROTOCOL,
  'no-slot': TALLY,
  'no-buffers': NO_MEMORY,
  'note-unknown': PROTOCOL,
  ...VIRTIO_COUNTERS,
})

export interface BypassOptions {
  /** Folder of the files that the nodes of one network map. */
  readonly folder: string
  /** File numbers for outgoing and incoming frames. The other end has them swapped. */
  readonly out: number
  readonly in: number
}

/** The mapped files of one folder, by number. */
class MappedFiles {
  readonly all: (Slots | undefined)[] = []
  /** Frees a slot. `slot` is file number * SLOTS + slot, as stored in a block's `cookie`. */
  readonly release = (_bytes: Uint8Array, slot: number): void =>
    this.all[Math.floor(slot / SLOTS)]!.giveBack(slot % SLOTS)
  private readonly files: SharedFiles
  readonly folder: string

  constructor(files: SharedFiles, folder: string) {
    this.files = files
    this.folder = folder
  }

  /** Returns a file's slots, mapping it on first use. @returns null if there is no room for it @throws StackError */
  open(number: number): Slots | null {
    const { all, files, folder } = this
    if (all[number] !== undefined) return all[number]
    const bytes = files.map(`${folder}/${number}`, SLOTS_BYTES, STATES_BYTES)
    if (bytes === null) return null
    all[number] = new Slots(bytes, files)
    return all[number]
  }

  /** Stands in for a file that has no room. It has no reader, so no frame is sent through it. */
  unshared(): Slots {
    return new Slots(new Uint8Array(STATES_BYTES), this.files)
  }

  reserve(number: number, slot: number): boolean {
    return this.files.reserve(`${this.folder}/${number}`, slotAt(slot), SLOT_BYTES)
  }

  /** Like `open`, for the file of a node that is not a neighbour. @returns null if there is no such file */
  find(number: number): Slots | null {
    if (number < 0 || number >= FILES_MAX) return null
    try {
      return this.open(number)
    } catch {
      return null
    }
  }
}

/** Sends and receives the bundles of one link. */
export interface Bundler {
  /** Reports whether a qdisc on the device must get the frames themselves, small or large. */
  readonly qdisc: { isShaped(): boolean }
  /** Whether a frame may travel in a bundle. */
  isSmall(mp: Mblk): boolean
  /** Sends a frame with those that wait behind it. @returns false if it must go through the device */
  send(first: Mblk): boolean
  /** Counts a message that goes through the device. */
  countDeviceSend(mp: Mblk): void
  /** Consumes a note and passes its frames up. @returns false if it is not a bundle's */
  take(note: Mblk): boolean
  /** Announces to the other end whether this one takes bundles now. */
  announce(): void
}

/** Loads bundles.ts, which a node without shared memory does not need. */
type LoadBundles = () => Promise<{ Bundles: new (read: Queue<Bypass>) => Bundler }>

/** Lets the stream's "bypass" send and receive bundles. Call it before the stream first reads. Never rejects. */
export async function addBundles(stream: Stream, load: LoadBundles): Promise<void> {
  const q = stream.find('bypass') as Queue<Bypass>
  const { state } = q
  state.isLoading = true
  try {
    const { Bundles } = await load()
    if (!q.removed) state.bundler = new Bundles(q)
  } catch (error) {
    q.stream.runtime.event('warn', 'bypass.no-bundles', `small frames go through the device: ${error}`)
  }
  state.isLoading = false
  if (q.first !== null) qenable(q)
}

export class Bypass {
  readonly mappedFiles: MappedFiles
  readonly incoming: Slots
  readonly outgoing: Slots
  /** File number of `outgoing`. */
  readonly out: number
  readonly counters: Counters<(typeof COUNTERS.names)[number]>
  /** Null if the device cannot be captured. */
  readonly watch: CaptureWatch | null
  readonly checkTimer: Timer
  /** Frames passed up in this run, as `readCost` counts them. */
  framesPassed = 0
  /** Time for which the last queued message had waited in the kernel, in µs. */
  waitUs = 0
  bundler: Bundler | null = null
  /** Notes wait until the code for bundles is there: an earlier run of this node may have been sent one. */
  isLoading = false
  private readonly stream: Stream
  private reserveAt = 0

  constructor(q: Queue<Bypass>, memories: MappedFiles, options: BypassOptions, watchOf: OpenCaptureWatch) {
    this.counters = q.stream.runtime.drops.counters(COUNTERS, q)
    this.mappedFiles = memories
    this.out = options.out
    this.stream = q.stream
    const [outgoing, incoming] = [memories.open(options.out), memories.open(options.in)]
    if (outgoing === null || incoming === null) this.reportRefusal()
    this.outgoing = outgoing ?? memories.unshared()
    this.incoming = incoming ?? memories.unshared()
    this.watch = watchOf(q.stream)
    this.checkTimer = q.stream.runtime.timer(q, () => this.checkCapture(q))
    this.checkCapture(q)
    this.incoming.open()
  }

  /** Reserves the memory of an outgoing slot. */
  readonly reserve = (slot: number): boolean => {
    const now = this.stream.runtime.clock.now()
    if (now < this.reserveAt) return false
    if (this.mappedFiles.reserve(this.out, slot)) return true
    this.reserveAt = after(now, RESERVE_PAUSE)
    this.reportRefusal()
    return false
  }

  private reportRefusal(): void {
    this.stream.runtime.deviations.note({
      kind: 'cpu',
      place: `${this.stream.name}/bypass`,
      count: 1,
      unit: 'request',
      text: 'for shared memory refused, so large frames went through the device, which is slower',
      remedy: `make room in the file system of ${this.mappedFiles.folder}; in Docker, use --shm-size=1g`,
    })
  }

  /** Checks whether this end's device is being captured, and stores the result in shared memory for the other end. */
  checkCapture(q: Queue<Bypass>): void {
    const { clock, timers } = q.stream.runtime
    this.incoming.isCaptured = this.watch?.isCaptured() ?? false
    this.bundler?.announce()
    if (this.watch !== null) timers.arm(this.checkTimer, after(clock.now(), CAPTURE_CHECK))
  }
}

/** Opens the watch for the device of a stream. */
type OpenCaptureWatch = (stream: Stream) => CaptureWatch | null

function checkOptions(options: unknown): BypassOptions {
  const { folder, out, in: incoming } = (options ?? {}) as Partial<BypassOptions>
  const isNumber = (end: unknown): end is number =>
    Number.isInteger(end) && (end as number) >= 0 && (end as number) < FILES_MAX
  if (typeof folder !== 'string' || !isNumber(out) || !isNumber(incoming) || out === incoming)
    throw new StackError('ERR_BAD_CONFIG', 'bypass needs options: { folder: PATH, out: NUMBER, in: another }')
  return { folder, out, in: incoming }
}

/** Creates one module for all streams of a runtime, so that they can forward frames to each other. */
export function bypassModule(files: SharedFiles, watchOf: OpenCaptureWatch = () => null): ModuleInfo<Bypass> {
  const folders = new Map<string, MappedFiles>()
  return builtIn({
    name: 'bypass',
    packets: 'none',
    superDatagrams: true,
    // Room for a full burst from another bypass link, in case this node forwards that burst.
    hiwat: 2 * SLOTS * SLOT_BYTES,
    lowat: SLOTS * SLOT_BYTES,
    open: (q, given) => {
      // Schedule this queue like a device, so that frames already read from memory are handled before more are read.
      q.level = q.scheduler.devices
      const options = checkOptions(given)
      const memories = folders.getOrInsertComputed(options.folder, folder => new MappedFiles(files, folder))
      return new Bypass(q, memories, options, watchOf)
    },
    close: ({ state, stream }) => {
      stream.runtime.timers.cancel(state.checkTimer)
      state.watch?.close()
      state.incoming.close()
    },
    read: { put: readPut, service: readService },
    write: { put: writePut, service: writeService },
    counters: ({ counters }) => counters,
  })
}

// ---- out

function writePut(q: Queue<Bypass>, mp: Mblk): void {
  if (isHighPriority(mp)) {
    if (mp.type === M_FLUSH) flushAsAsked(q, mp)
    return putnext(q, mp)
  }
  // Queue large frames, so that one note can announce many.
  if (q.first !== null || isLarge(mp) || !canputnext(q)) return putq(q, mp)
  // A lone small frame goes straight on. Those that would wait behind it at the device may make a bundle.
  if (q.next!.first !== null && q.state.bundler?.isSmall(mp)) return putq(q, mp)
  toDevice(q, mp)
}

export function toDevice(q: Queue<Bypass>, mp: Mblk): void {
  q.state.bundler?.countDeviceSend(mp)
  putnext(q, mp)
}

function isLarge(mp: Mblk): boolean {
  if (mp.type !== M_DATA || mp.wptr - mp.rptr < ETHERNET_HEADER_SIZE) return false
  const size = messageBytes(mp)
  return size >= LARGE_BYTES && size <= SLOT_BYTES - VIRTIO_HEADER_SIZE
}

function writeService(q: Queue<Bypass>): void {
  const { counters, incoming, outgoing } = q.state
  const isCaptured = incoming.isCaptured || outgoing.isCaptured
  let doorbell: UniqueMblk | null = null
  for (let mp = getq(q); mp !== null; mp = getq(q)) {
    if (!canputnext(q)) {
      putbq(q, mp)
      break
    }
    const large = isLarge(mp)
    if (large && (isCaptured || q.state.bundler?.qdisc.isShaped())) counters['frames-captured']++
    else if (large && outgoing.isRead) {
      doorbell ??= allocDoorbell(q, mp)
      if (doorbell !== null && postFrame(q, doorbell, mp)) {
        if (doorbell.wptr - doorbell.rptr < DOORBELL_BYTES_MAX) continue
        toDevice(q, doorbell)
        doorbell = null
        continue
      }
    }
    // Frames already in the note must go first.
    if (doorbell !== null) sendDoorbell(q, doorbell)
    doorbell = null
    if (isCaptured || !q.state.bundler?.send(mp)) toDevice(q, mp)
  }
  if (doorbell !== null) sendDoorbell(q, doorbell)
}

export function addEntry(doorbell: UniqueMblk, slot: number, number: number, size: number): void {
  const { bytes } = doorbell.dblk
  putI32le(bytes, doorbell.wptr + SLOT, slot)
  putI32le(bytes, doorbell.wptr + NUMBER, number)
  putI32le(bytes, doorbell.wptr + SIZE, size)
  doorbell.wptr += ENTRY_BYTES
}

function sendDoorbell(q: Queue<Bypass>, doorbell: UniqueMblk): void {
  if (doorbell.wptr - doorbell.rptr > ETHERNET_HEADER_SIZE) toDevice(q, doorbell)
  else freemsg(doorbell)
}

/** Allocates an empty note addressed to the frame's receiver. @returns null if no block is free */
export function allocDoorbell(q: Queue<Bypass>, mp: Mblk): UniqueMblk | null {
  const doorbell = allocb(q.stream.runtime.arena, DOORBELL_BYTES_MAX, HEADROOM_BYTES)
  if (doorbell === null) return null
  const { bytes } = doorbell.dblk
  for (let i = 0; i < TYPE; i++) bytes[doorbell.wptr++] = mp.bytes[mp.rptr + i]!
  bytes[doorbell.wptr++] = DOORBELL_TYPE_HIGH
  bytes[doorbell.wptr++] = DOORBELL_TYPE_LOW
  return doorbell
}

/**
 * Leaves a frame in the shared memory, and adds it to the note.
 * @param mp - consumed on success
 * @returns false if there is no room: the frame goes through the device
 */
function postFrame(q: Queue<Bypass>, doorbell: UniqueMblk, mp: Mblk): boolean {
  const { counters, mappedFiles: memories, out, outgoing } = q.state
  const size = messageBytes(mp)
  let slotIndex = slotOf(memories, mp)
  let number: number
  if (slotIndex >= 0) {
    number = forwardInPlace(memories, slotIndex, mp)
    counters['frames-passed-on']++
  } else {
    const now = q.stream.runtime.recent[0]!
    const slot = outgoing.allocate(now, q.state.reserve)
    if (slot < 0) {
      counters['no-slot']++
      return false
    }
    fill(q, slot, mp)
    slotIndex = out * SLOTS + slot
    number = outgoing.send(slot, now)
  }
  freemsg(mp)
  addEntry(doorbell, slotIndex, number, size)
  counters['frames-out']++
  return true
}

/**
 * Copies a frame into a slot, behind a virtio header.
 * @param mp - stays the caller's, but its offload fields are no longer valid
 */
function fill(q: Queue<Bypass>, slot: number, mp: Mblk): void {
  const { bytes } = q.state.outgoing
  const { arena } = q.stream.runtime
  const start = slotAt(slot)
  let at = start + VIRTIO_HEADER_SIZE
  for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont) {
    copyBytes(arena, 'link', bytes, at, bp.bytes, bp.rptr, bp.wptr - bp.rptr)
    at += bp.wptr - bp.rptr
  }
  mp.csumStart += VIRTIO_HEADER_SIZE
  writeVirtioHeader(bytes, start, mp)
}

/**
 * Returns the place (file and slot) of a frame that arrived on another link, if the frame is unshared and still in that
 * slot, except for its first headers.
 * @returns -1 otherwise
 */
function slotOf(mappedFiles: MappedFiles, mp: Mblk): number {
  const body = mp.cont ?? mp
  const { dblk } = body
  if (dblk.freeRoutine !== mappedFiles.release || dblk.ref !== 1 || body.cont !== null) return -1
  const headBytes = body === mp ? 0 : mp.wptr - mp.rptr
  return body.rptr - headBytes - VIRTIO_HEADER_SIZE === dblk.base ? dblk.cookie : -1
}

/** Writes new headers in front of the payload in place, and passes the slot to the next node. */
function forwardInPlace(mappedFiles: MappedFiles, slot: number, mp: Mblk): number {
  const body = mp.cont ?? mp
  const { dblk } = body
  const to = dblk.bytes
  if (body !== mp)
    for (let from = mp.rptr, at = dblk.base + VIRTIO_HEADER_SIZE; from < mp.wptr; from++, at++)
      to[at] = mp.bytes[from]!
  mp.csumStart += VIRTIO_HEADER_SIZE
  writeVirtioHeader(to, dblk.base, mp)
  dblk.freeRoutine = noop
  return mappedFiles.all[Math.floor(slot / SLOTS)]!.forward(slot % SLOTS)
}

const noop = (): void => {}

// ---- in

function readPut(q: Queue<Bypass>, mp: Mblk): void {
  if (isHighPriority(mp)) {
    if (mp.type === M_FLUSH) flushAsAsked(q, mp)
    return putnext(q, mp)
  }
  if (q.first === null && !isDoorbell(mp) && canputnext(q)) return putnext(q, mp)
  q.state.waitUs = q.stream.runtime.pace?.inputWaitUs ?? 0
  putq(q, mp)
}

/** Frames have waited as long as their note, which makes them late on an impaired link. */
function readService(q: Queue<Bypass>): void {
  const { pace } = q.stream.runtime
  if (pace !== null) pace.inputWaitUs = q.state.waitUs
  deliverQueued(q)
  if (pace !== null) pace.inputWaitUs = 0
}

/**
 * Reads the frames of only a few notes at a time. The resulting output is sent before more are read, so that all nodes
 * on the path work in parallel. A node that lags thus sends fewer acknowledgements, and fewer notes to the next node.
 */
function deliverQueued(q: Queue<Bypass>): void {
  if (holdsRead(q)) return
  const { state } = q
  let notes = 0
  state.framesPassed = 0
  for (let mp = getq(q); mp !== null; mp = getq(q)) {
    if (!canputnext(q)) return putbq(q, mp)
    if (isDoorbell(mp)) {
      if (state.isLoading) return putbq(q, mp)
      if (!state.bundler?.take(mp)) receiveFrames(q, mp)
      notes++
    } else if (admits(state, mp)) putnext(q, mp)
    else putbq(q, mp)
    if (notes < DOORBELLS_MAX && state.framesPassed < READ_PACKETS) continue
    q.wantsReader = true
    if (q.first !== null) qenable(q)
    return
  }
}

/** Counts a frame against the bound of this run. */
function admits(state: Bypass, mp: Mblk): boolean {
  const cost = readCost(mp, true)
  state.framesPassed += cost
  return fitsRead(state.framesPassed, cost)
}

/** Passes a note's frames up. Those beyond the bound take the note's place on the queue. */
function receiveFrames(q: Queue<Bypass>, doorbell: Mblk): void {
  const { bytes, wptr } = doorbell
  let lastWaiting: Mblk | null = null
  for (let at = doorbell.rptr + ETHERNET_HEADER_SIZE; at + ENTRY_BYTES <= wptr; at += ENTRY_BYTES) {
    const mp = receiveFrame(q, i32le(bytes, at + SLOT), i32le(bytes, at + NUMBER), i32le(bytes, at + SIZE))
    if (mp !== null) lastWaiting = deliverOrDefer(q, mp, lastWaiting)
  }
  requeue(q, lastWaiting)
  freemsg(doorbell)
}

/** Passes a frame up, or adds it to the frames that must wait. @returns the last of these; `next` leads back */
export function deliverOrDefer(q: Queue<Bypass>, mp: Mblk, lastWaiting: Mblk | null): Mblk | null {
  if (admits(q.state, mp) && lastWaiting === null && canputnext(q)) {
    putnext(q, mp)
    return null
  }
  mp.next = lastWaiting
  return mp
}

export function requeue(q: Queue<Bypass>, lastWaiting: Mblk | null): void {
  for (let mp = lastWaiting; mp !== null; mp = lastWaiting) {
    lastWaiting = mp.next
    putbq(q, mp)
  }
}

export const isDoorbell = ({ type, bytes, rptr, wptr }: Mblk): boolean =>
  type === M_DATA &&
  wptr - rptr >= ETHERNET_HEADER_SIZE &&
  bytes[rptr + TYPE] === DOORBELL_TYPE_HIGH &&
  bytes[rptr + TYPE + 1] === DOORBELL_TYPE_LOW

function receiveFrame(q: Queue<Bypass>, slotIndex: number, number: number, size: number): Mblk | null {
  const { counters, mappedFiles: memories } = q.state
  const memory = memories.find(Math.floor(slotIndex / SLOTS))
  const slot = slotIndex % SLOTS
  if (memory === null || !memory.claim(slot, number)) {
    counters['note-unknown']++
    return null
  }
  const start = slotAt(slot)
  const mp = q.stream.runtime.arena.wrap(memory.bytes, memories.release, start, start + SLOT_BYTES, slotIndex)
  if (mp === null) {
    counters['no-buffers']++
    memory.giveBack(slot)
    return null
  }
  const totalBytes = Math.min(Math.max(size, 0) + VIRTIO_HEADER_SIZE, SLOT_BYTES)
  mp.rptr = start
  mp.wptr = start + totalBytes
  const fault = readVirtioHeader(mp, totalBytes, ETHERNET_HEADER_SIZE)
  if (fault !== null) {
    counters[fault]++
    freemsg(mp)
    return null
  }
  counters['frames-in']++
  return mp
}
