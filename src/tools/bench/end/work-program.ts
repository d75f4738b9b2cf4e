/** The workloads on a Putnext stack: serving a file, relaying and parsing. `copy-work.c` does the same on Linux. */
import { openSync, readSync } from 'node:fs'
import { StackError } from '../../../stack/base/errors.ts'
import type { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { allocb, freeb, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { type Arena, HEADROOM_BYTES } from '../../../stack/streams/mblk/arena.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import type { ArmIoModes } from '../copies/arm-format.ts'
import type { CopiesWork } from '../copies/copies-result.ts'
import type { LoadSeconds } from '../harness/loads.ts'
import { PORT_SINK, PORT_SOURCE } from './services.ts'
import { FILE_BYTES, HEADER_BYTES, isExpected, WORK_CHUNK_BYTES, ZERO } from './work-data.ts'

const CHUNK_BYTES = 64 * 1024
/** Chunks under way on all connections together; each has at least one. */
const CHUNKS_AHEAD = 16
const DATA_MISMATCH = 'other bytes arrived than were sent'

export interface WorkOptions extends ArmIoModes, CopiesWork {
  readonly file: string
}

/** One workload. Its connections stay open, and are idle between loads. */
export class WorkProgram {
  readonly arena: Arena
  readonly options: WorkOptions
  readonly fd: number
  /** True while the parser compares every byte, and not only the headers. */
  isChecking = false
  private readonly flows: readonly WorkFlow[]
  private endAt = 0
  private pending = 0
  private bytes = 0
  private settle: (error: Error | null) => void = () => {}

  constructor(arena: Arena, connect: (port: number) => TcpConnection, options: WorkOptions) {
    this.arena = arena
    this.options = options
    this.fd = openSync(options.file, 'r')
    this.flows = Array.from({ length: options.connections }, () => new WorkFlow(this, connect))
  }

  /** A load begins and ends with nothing under way, so its copies per byte are exact. */
  async measure({ seconds, warmupSeconds }: LoadSeconds): Promise<Record<string, number>> {
    // One at a time, so that each connection sees the round trip of an empty path. TCP sizes its segments by that.
    this.isChecking = true
    for (const flow of this.flows) await this.run(0, [flow])
    this.isChecking = false
    await this.run(warmupSeconds)
    const { stack, edge, kernel } = this.arena.copies
    const before = { user: stack.bytes + edge.bytes, kernel: kernel.bytes, cpu: process.cpuUsage() }
    const startedAt = performance.now()
    await this.run(seconds)
    const { user, system } = process.cpuUsage(before.cpu)
    const perByte = (copied: number): number => Number((copied / this.bytes).toFixed(2))
    return {
      gbitPerSecond: (this.bytes * 8e-6) / (performance.now() - startedAt),
      cpuNsPerByte: ((user + system) * 1e3) / this.bytes,
      copiedUser: perByte(stack.bytes + edge.bytes - before.user),
      copiedKernel: perByte(kernel.bytes - before.kernel),
    }
  }

  /** Moves a few chunks without timing them, and compares every byte. @returns the bytes that arrived */
  async move(): Promise<number> {
    this.isChecking = true
    await this.run(0)
    return this.bytes
  }

  private run(seconds: number, flows = this.flows): Promise<void> {
    const ahead = Math.ceil(CHUNKS_AHEAD / this.flows.length)
    this.endAt = performance.now() + seconds * 1_000
    this.pending = ahead * flows.length
    this.bytes = 0
    return new Promise((resolve, reject) => {
      this.settle = error => (error === null ? resolve() : reject(error))
      for (const flow of flows) {
        flow.chunks += ahead
        flow.pump()
      }
    })
  }

  chunkDone(flow: WorkFlow): void {
    this.bytes += WORK_CHUNK_BYTES
    if (performance.now() < this.endAt) flow.chunks++
    else if (--this.pending === 0) this.settle(null)
  }

  fail(text: string): void {
    this.settle(new StackError('ERR_PROTOCOL', `${this.options.work}: ${text}`))
  }
}

/** Moves data from the file or a source to a sink or the parser. Its own buffers are blocks of the arena. */
class WorkFlow {
  /** Number of chunks begun. */
  chunks = 0
  private readonly program: WorkProgram
  private readonly source: TcpConnection | null
  private readonly sink: TcpConnection | null
  private readonly reply = new Uint8Array(1)
  /** Data that was read and waits for room in the sink. */
  private held: Mblk | null = null
  /** Bytes read from the file, or parsed. */
  private offset = 0
  private header = 0
  private headerBytes = 0
  /** Bytes of the current record's body that have not arrived. */
  private skip = 0

  constructor(program: WorkProgram, connect: (port: number) => TcpConnection) {
    const open = (port: number): TcpConnection => {
      const connection = connect(port)
      connection.onReadable = this.pump
      connection.onWritable = this.pump
      connection.onClosed = (reason, error) => program.fail(`a connection ended: ${error?.message ?? reason}`)
      return connection
    }
    this.program = program
    this.source = program.options.work === 'file' ? null : open(PORT_SOURCE)
    this.sink = program.options.work === 'parse' ? null : open(PORT_SINK)
  }

  readonly pump = (): void => {
    const { program, source, sink, reply: answer } = this
    while (sink?.fill(answer, 0, 1) === 1) {
      if (answer[0] === 0) program.chunkDone(this)
      else program.fail(DATA_MISMATCH)
    }
    for (let mp = this.held ?? this.read(); mp !== null; mp = this.read()) {
      if (sink === null) this.parse(mp)
      else this.held = this.write(sink, mp)
      if (this.held !== null) break
    }
    while (source !== null && source.bytesWritten < this.chunks) if (source.write(ZERO) === 0) break
  }

  private read(): Mblk | null {
    const { source } = this
    const { arena, options, fd } = this.program
    if (source !== null && options.read === 'messages') return source.getmsg()
    if (source === null && this.offset === this.chunks * WORK_CHUNK_BYTES) return null
    const bp = arena.spares(CHUNK_BYTES) ? allocb(arena, CHUNK_BYTES, HEADROOM_BYTES) : null
    if (bp === null) {
      setTimeout(this.pump, 1)
      return null
    }
    if (source === null) {
      bp.wptr += readSync(fd, bp.dblk.bytes, bp.wptr, CHUNK_BYTES, this.offset % FILE_BYTES)
      this.offset += CHUNK_BYTES
      arena.copies.kernel.bytes += CHUNK_BYTES
    } else bp.wptr += source.fill(bp.dblk.bytes, bp.wptr, CHUNK_BYTES)
    if (bp.wptr > bp.rptr) return bp
    freeb(bp)
    return null
  }

  /** @param mp - consumed @returns the part that found no room */
  private write(sink: TcpConnection, mp: Mblk): Mblk | null {
    const { write } = this.program.options
    if (write === 'messages') return sink.putmsg(mp) ? null : mp
    for (let next: Mblk | null = mp; next !== null;) {
      const bp: Mblk = next
      const bytes = bp.dblk.bytes.subarray(bp.rptr, bp.wptr)
      next = bp.cont
      if (write === 'copy') {
        bp.rptr += sink.write(bytes)
        if (bp.rptr < bp.wptr) return bp
        freeb(bp)
      } else if (!sink.sendOwned(bytes, () => freeb(bp))) return bp
    }
    return null
  }

  /** Finds every record and checks its header. @param mp - consumed */
  private parse(mp: Mblk): void {
    const { program } = this
    let done = Math.floor(this.offset / WORK_CHUNK_BYTES)
    for (let bp: Mblk | null = mp; bp !== null; bp = bp.cont) {
      const { bytes, rptr, wptr } = bp
      if (program.isChecking && !isExpected(bp.dblk.bytes, rptr, wptr, this.offset))
        program.fail(DATA_MISMATCH)
      const base = ((this.offset % FILE_BYTES) - rptr) | 0
      let at = rptr + this.skip
      while (at < wptr) {
        this.header = (this.header << 8) | bytes[at++]!
        if (++this.headerBytes < HEADER_BYTES) continue
        if (((this.header ^ (base + at)) & 0xffff) !== 0) program.fail(DATA_MISMATCH)
        this.headerBytes = 0
        at += this.header >>> 16
      }
      this.skip = at - wptr
      this.offset += wptr - rptr
    }
    freemsg(mp)
    for (; done < Math.floor(this.offset / WORK_CHUNK_BYTES); done++) program.chunkDone(this)
  }
}
