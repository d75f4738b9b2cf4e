/** Echo between two in-process stacks over a wire. Measures the stack's own cost, without a kernel or a device. */

import { Prng } from '../../../stack/base/prng.ts'
import { instant } from '../../../stack/base/time.ts'
import { CheckedRuntime } from '../../../stack/checks/runtime.ts'
import { makeWire } from '../../../stack/driver/wire.ts'
import { InetStack } from '../../../stack/inet/stack.ts'
import { destination, UdpEndpoint } from '../../../stack/socket/endpoint.ts'
import { allocb, freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { Arena, HEADROOM_BYTES } from '../../../stack/streams/mblk/arena.ts'
import { messageBytes } from '../../../stack/streams/mblk/message.ts'
import type { AnyDriver } from '../../../stack/streams/module.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { Stream } from '../../../stack/streams/stream.ts'
import { type CopiesByPlace, type CopiesPerDatagram, copiesPerDatagram } from '../harness/copy-counts.ts'
import type { Arm } from '../harness/harness.ts'
import { HEAP_BYTES_MAX, type HeapGrowth, HeapWatch, heapGrowth } from '../harness/heap.ts'
import { describeMachine, machineWarnings } from '../harness/machine.ts'
import { measure } from '../harness/rounds.ts'
import { byMedian, once, quantile, type Summary, summarizeSamples } from '../harness/statistics.ts'
import type { UdpPlan, UdpReportBase } from './udp-report.ts'

export interface UdpInprocReport extends UdpReportBase {
  readonly mode: 'inproc'
  /** Datagram round trips per second. */
  readonly windowPerSecond: Summary
  readonly pingpongP50Us: Summary
  readonly pingpongP99Us: Summary
  readonly copies: readonly CopiesPerDatagram[]
  readonly heap: readonly HeapGrowth[]
}

const ECHO_PORT = 7
const ARENA_BYTES = 16 * 1024 * 1024
/** Interval in ms between yields to the event loop. */
const SLICE_MS = 20
const PINGPONG_SAMPLES_MAX = 1_000_000
const WARMUP_MS = 1_000

interface Side {
  readonly runtime: Runtime
  readonly endpoint: UdpEndpoint
  readonly close: () => void
}

/** A stack with one link and one endpoint. @param number - 1 or 2, the last part of its addresses */
function openSide(arena: Arena, link: AnyDriver, number: 1 | 2): Side {
  // Read the clock every turn, as a node does: that is part of the cost.
  const clock = { now: () => instant(performance.now() * 1_000) }
  const random = new Prng(number)
  const runtime = new CheckedRuntime({ arena, clock, random, identity: random })
  const stack = new InetStack(runtime)
  const wire = Stream.open(runtime, link, { name: 'wire0' })
  stack.attachLink(wire, {
    name: 'wire0',
    addresses: [`10.77.1.${number}/24`, `fd77:1::${number}/64`],
  })
  const endpoint = UdpEndpoint.open(runtime, { bind: { port: ECHO_PORT } })
  const close = (): void => {
    endpoint.close()
    stack.close()
    wire.close()
    while (runtime.turn());
  }
  return { runtime, endpoint, close }
}

/** Two stacks: `near` sends, `far` echoes. */
class Pair {
  readonly arena = new Arena({ sizeBytes: ARENA_BYTES })
  private readonly near: Side
  private readonly far: Side
  private readonly bytes: number
  private readonly to: ReturnType<typeof destination>
  echoed = 0
  /** Number of datagrams that have not come back whole. */
  lost = 0

  constructor(bytes: number, family: 4 | 6) {
    const [a, b] = makeWire()
    this.bytes = bytes
    this.near = openSide(this.arena, a, 1)
    this.far = openSide(this.arena, b, 2)
    this.to = destination(family === 4 ? '10.77.1.2' : 'fd77:1::2', ECHO_PORT)
    this.far.endpoint.onMessage = mp => {
      if (!this.far.endpoint.reply(mp)) freemsg(mp)
    }
    this.near.endpoint.onMessage = mp => {
      if (messageBytes(mp.cont!) === bytes) this.echoed++
      freemsg(mp)
    }
  }

  /** Sends `count` datagrams and waits until both stacks are idle. */
  echo(count: number): void {
    const expected = this.echoed + count
    for (let i = 0; i < count; i++) {
      const data = allocb(this.arena, this.bytes, HEADROOM_BYTES)!
      data.wptr += this.bytes
      if (!this.near.endpoint.sendTo(data, this.to)) freemsg(data)
    }
    let more = true
    while (more) {
      const nearMore = this.near.runtime.turn()
      more = this.far.runtime.turn() || nearMore || !this.near.runtime.scheduler.idle
    }
    this.lost += expected - this.echoed
  }

  copies(): CopiesByPlace {
    const { stack, edge, kernel } = this.arena.copies
    return { stack: { ...stack }, edge: { ...edge }, kernel: { ...kernel } }
  }

  close(): void {
    this.near.close()
    this.far.close()
  }
}

export async function runInproc(plan: UdpPlan): Promise<UdpInprocReport> {
  const { rounds, seconds, bytes, window, family, signal, onProgress } = plan
  const machine = describeMachine()
  const pair = new Pair(bytes, family)
  const watch = new HeapWatch()
  const copies: CopiesPerDatagram[] = []
  const heap: HeapGrowth[] = []
  const samples = new Float64Array(PINGPONG_SAMPLES_MAX)
  const run: Arm['run'] = async () => {
    const copied = pair.copies()
    const before = await watch.collected()
    pair.echoed = 0
    const elapsedMs = await runFor(seconds * 1_000, signal, () => pair.echo(window))
    const after = await watch.now()
    const received = pair.echoed
    copies.push(copiesPerDatagram(copied, pair.copies(), received))
    heap.push(heapGrowth(before, after, await watch.collected(), received))
    let count = 0
    await runFor(seconds * 1_000, signal, () => {
      const start = performance.now()
      pair.echo(1)
      if (count < samples.length) samples[count++] = (performance.now() - start) * 1_000
    })
    const sorted = samples.subarray(0, count).sort()
    return {
      windowPerSecond: (received / elapsedMs) * 1_000,
      pingpongP50Us: quantile(sorted, 0.5),
      pingpongP99Us: quantile(sorted, 0.99),
    }
  }
  try {
    await runFor(WARMUP_MS, signal, () => pair.echo(window))
    await runFor(WARMUP_MS / 2, signal, () => pair.echo(1))
    // The first datagrams were sent before the links were up.
    pair.lost = 0
    const arm = { name: 'inproc', title: 'two stacks in one process', parts: [], run }
    const times = { rounds, seconds, warmupSeconds: 0, stepSeconds: 2 * seconds, signal, onProgress }
    const figures = await measure([{ name: 'udp', arms: [arm] }], times)
    const summarize = (name: string): Summary =>
      summarizeSamples(figures.find(({ figure }) => figure === name)!.rounds)
    const calls = copies.reduce((sum, one) => sum + one.userSpaceCalls, 0)
    const retained = heap.map(({ keptPerPacket }) => keptPerPacket)
    return {
      kind: 'udp',
      mode: 'inproc',
      machine,
      rounds,
      seconds,
      bytes,
      window,
      family,
      windowPerSecond: summarize('windowPerSecond'),
      pingpongP50Us: summarize('pingpongP50Us'),
      pingpongP99Us: summarize('pingpongP99Us'),
      copies,
      heap,
      requirements: [
        once('user-space copies, all rounds', { atMost: 0 }, 'copies', calls),
        byMedian('heap growth by datagram', { atMost: HEAP_BYTES_MAX }, 'bytes', retained),
      ],
      warnings: [
        'in one process, over a wire: no kernel, no device, and no ceiling to compare with',
        ...(pair.lost === 0 ? [] : [`${pair.lost} datagrams did not come back: try a smaller --window`]),
        ...machineWarnings(machine, rounds, figures),
      ],
    }
  } finally {
    watch.close()
    pair.close()
  }
}

/** @returns milliseconds spent in `work`, excluding the pauses between slices */
async function runFor(ms: number, signal: AbortSignal | undefined, work: () => void): Promise<number> {
  let elapsedMs = 0
  while (elapsedMs < ms) {
    signal?.throwIfAborted()
    const start = performance.now()
    let now = start
    do {
      work()
      now = performance.now()
    } while (now - start < SLICE_MS)
    elapsedMs += now - start
    await new Promise<void>(resolve => setImmediate(resolve))
  }
  return elapsedMs
}
