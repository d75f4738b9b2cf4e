/** The file that Node shares with the library in a real server (native-shims/server-clock.h), and the FIFOs beside it. */
import { createHash } from 'node:crypto'
import * as fs from 'node:fs'
import { join } from 'node:path'
import type { DueThread } from './turn-order.ts'

/** Offsets in `struct shared` and `struct slot`. */
const HEAD = { wall: 0, monotonic: 8, seed: 16, used: 28, slice: 32, commit: 36, started: 40, bytes: 48 }
const SLOT = { tid: 0, serial: 4, state: 8, deadline: 16, alarm: 24, period: 32, isNotified: 48, bytes: 64 }
const SLOT_COUNT = 1024
/** The names of `enum state`. */
const STATES = ['running', 'parked', 'ready', 'new', 'busy'] as const
const TURN = Buffer.alloc(1)

export interface ThreadSlot extends DueThread {
  readonly index: number
  readonly tid: number
  readonly isParked: boolean
  /** Monotonic time from which the thread wants a turn, in µs. */
  readonly dueUs: number
  readonly alarmUs: number
  readonly alarmPeriodUs: number
}

/** The pace of a server whose processes work side by side. Times are in µs. */
export interface ServerPace {
  /** Longest commit; 0 if commits take no time. */
  readonly commitUs: number
  /** Monotonic time until which the start lasts. */
  readonly startedUs: number
}

const offsetOf = (index: number): number => HEAD.bytes + index * SLOT.bytes

export class ServerTable {
  readonly path: string
  private readonly folder: string
  private readonly fd: number
  private readonly bytes = Buffer.alloc(offsetOf(SLOT_COUNT))
  /** Open FIFOs that give turns, by the index of their slot. */
  private readonly turns = new Map<number, number>()
  private slice = 0

  constructor(folder: string, seed: string) {
    this.folder = folder
    this.path = join(folder, 'clock')
    createHash('sha256').update(seed).digest().copy(this.bytes, HEAD.seed, 0, 8)
    fs.writeFileSync(this.path, this.bytes, { mode: 0o600 })
    this.fd = fs.openSync(this.path, 'r+')
  }

  setTime(wallUs: number, monotonicUs: number): void {
    this.write(HEAD.wall, Float64Array.of(wallUs, monotonicUs))
  }

  setPace({ commitUs, startedUs }: ServerPace): void {
    this.write(HEAD.commit, Int32Array.of(commitUs))
    this.write(HEAD.started, Float64Array.of(startedUs))
  }

  setDeadline(index: number, atUs: number): void {
    this.write(offsetOf(index) + SLOT.deadline, Float64Array.of(atUs))
  }

  setAlarm(index: number, atUs: number): void {
    this.write(offsetOf(index) + SLOT.alarm, Float64Array.of(atUs))
  }

  /** Returns the slots that are in use. A thread that an event has woken is due at `nowUs`. */
  read(nowUs: number): ThreadSlot[] {
    const { bytes } = this
    fs.readSync(this.fd, bytes, 0, HEAD.bytes, 0)
    const used = bytes.readInt32LE(HEAD.used)
    fs.readSync(this.fd, bytes, 0, offsetOf(used), 0)
    const slots: ThreadSlot[] = []
    for (let index = 0; index < used; index++) {
      const int = (field: number): number => bytes.readInt32LE(offsetOf(index) + field)
      const time = (field: number): number => bytes.readDoubleLE(offsetOf(index) + field)
      const tid = int(SLOT.tid)
      if (tid === 0) continue
      const state = STATES[int(SLOT.state)]
      const kind = state === 'new' || state === 'busy' ? state : 'woken'
      const isParked = state !== 'running'
      const isReady = state === 'ready' || (kind === 'woken' && int(SLOT.isNotified) !== 0)
      const dueUs = !isParked ? Number.POSITIVE_INFINITY : isReady ? nowUs : time(SLOT.deadline)
      const alarm = { alarmUs: time(SLOT.alarm), alarmPeriodUs: time(SLOT.period) }
      slots.push({ index, tid, serial: int(SLOT.serial), kind, isParked, dueUs, ...alarm })
    }
    return slots
  }

  stateOf(index: number): (typeof STATES)[number] {
    fs.readSync(this.fd, this.bytes, 0, 4, offsetOf(index) + SLOT.state)
    return STATES[this.bytes.readInt32LE(0)]!
  }

  hasHadTurn(index: number): boolean {
    return this.turns.has(index)
  }

  /** @param slice - steps after which the thread is interrupted; 0 for never */
  giveTurn(index: number, slice: number): void {
    if (slice !== this.slice) this.write(HEAD.slice, Int32Array.of(slice))
    this.slice = slice
    if (!this.turns.has(index)) this.turns.set(index, fs.openSync(join(this.folder, `turn-${index}`), 'r+'))
    fs.writeSync(this.turns.get(index)!, TURN)
  }

  free(index: number): void {
    this.write(offsetOf(index), Buffer.alloc(SLOT.bytes))
    // Closing the FIFO drops a turn that a killed thread left in it.
    if (this.turns.has(index)) fs.closeSync(this.turns.get(index)!)
    this.turns.delete(index)
  }

  close(): void {
    for (const fd of [this.fd, ...this.turns.values()]) fs.closeSync(fd)
  }

  private write(offset: number, values: NodeJS.ArrayBufferView): void {
    fs.writeSync(this.fd, values, 0, values.byteLength, offset)
  }
}
