// @module-tag long
import { afterEach, describe, expect, it } from 'vitest'
import { putU16 } from '../base/bytes.ts'
import { milliseconds } from '../base/time.ts'
import { makeTestRuntime, type TestRuntime } from '../checks/testing/runtime.ts'
import { Pace } from '../streams/health/pace.ts'
import { freemsg } from '../streams/mblk/alloc.ts'
import { type Mblk, OFFLOAD_CSUM_NEEDED } from '../streams/mblk/mblk.ts'
import { messageBytes } from '../streams/mblk/message.ts'
import { messageFrom } from '../streams/mblk/pullup.ts'
import { builtIn, type DriverInfo } from '../streams/module.ts'
import { putnext } from '../streams/putnext.ts'
import { getq, putq, type Queue } from '../streams/queue.ts'
import { Stream } from '../streams/stream.ts'
import { Bundles } from './bundles.ts'
import { addBundles, type Bypass, bypassModule } from './bypass.ts'
import { slotAt } from './slots.ts'
import { VIRTIO_HEADER_SIZE } from './virtio.ts'

const runtimes: TestRuntime[] = []
afterEach(() => {
  for (const test of runtimes) for (const stream of [...test.runtime.streams]) stream.close()
  for (const test of runtimes.splice(0)) test.finish()
})

type Counters = Record<string, number>
const SMALL = 106
const small = (count: number): number[] => Array(count).fill(SMALL)

/** A link from `a` to `b`. Like a kernel's, it takes queued frames, and keeps so many in the receiver's socket. */
async function link(hasBundles: boolean, { slots = Infinity, socketFrames = Infinity, isOld = false } = {}) {
  const test = makeTestRuntime({ arenaOptions: { sizeBytes: 64 * 1024 * 1024 } })
  runtimes.push(test)
  const { runtime } = test
  const socket: Mblk[] = []
  const kernel = { isCut: false, capturedEnd: -1, frames: 0, dropped: 0, qdisc: 'noqueue', asked: 0 }
  const readQdisc = (): string => {
    kernel.asked++
    if (kernel.qdisc === 'unreadable') throw new Error('too many open files')
    return kernel.qdisc
  }
  class OnThisKernel extends Bundles {
    constructor(up: Queue<Bypass>) {
      super(up, readQdisc)
    }
  }
  const loadBundles = async () => ({ Bundles: OnThisKernel })
  const device: Counters = { 'tx-packets': 0, 'tx-bytes': 0, 'rx-packets': 0, 'rx-bytes': 0 }
  const count = (way: string, mp: Mblk): void => {
    device[`${way}-packets`]!++
    device[`${way}-bytes`]! += VIRTIO_HEADER_SIZE + messageBytes(mp)
  }
  const driver: DriverInfo<null> = builtIn({
    name: 'device',
    driver: true,
    hiwat: 1 << 22,
    lowat: 1 << 20,
    open: q => {
      q.other.level = q.scheduler.devices
      return null
    },
    close() {},
    read: { put: putnext },
    write: {
      put: putq,
      service(q) {
        for (let mp = getq(q); mp !== null; mp = getq(q)) {
          count('tx', mp)
          kernel.frames++
          const isFull = socket.length >= socketFrames
          if (isFull) kernel.dropped++
          if (isFull || kernel.isCut) freemsg(mp)
          else socket.push(mp)
        }
      },
    },
    counters: () => device,
  })
  const files = new Map<string, Uint8Array>()
  const map = (path: string, size: number) =>
    files.get(path) ?? files.set(path, new Uint8Array(size)).get(path)!
  let processes = 0
  const start = (end: number, knowsBundles = hasBundles): Stream => {
    const own = 7 + processes++
    const watch = () => ({ isCaptured: () => kernel.capturedEnd === end, close() {} })
    const shared = { map, reserve: () => slots-- > 0, own, isAlive: () => true }
    const stream = Stream.open(runtime, driver)
    const options = { folder: '/memory', out: end, in: 1 - end }
    stream.push(bypassModule(shared, watch), options)
    if (knowsBundles) void addBundles(stream, loadBundles)
    return stream
  }
  const loaded = async (): Promise<void> => {
    while (Object.values(ends).some(end => stateOf(end).isLoading)) await loadBundles()
  }
  const ends = { a: start(0), b: start(1, hasBundles && !isOld) }
  await loaded()
  let sent = 0
  const got: string[] = []
  /** Every other frame has an unfinished UDP checksum. */
  const send = (sizes: readonly number[]): void => {
    for (const size of sizes) {
      const bytes = Uint8Array.from({ length: size }, (_, i) => (i < 12 ? 2 : i + sent))
      bytes.set([8, 0, 0x45, 0, 0, 0, sent >> 8, sent, 0, 0, 0, 17], 12)
      const mp = messageFrom(runtime.arena, bytes, 0, size, 'edge')!
      if (sent++ % 2 === 0) Object.assign(mp, { offload: OFFLOAD_CSUM_NEEDED, csumStart: 34, csumOffset: 6 })
      putnext(ends.a.bottom.next!.next!.other, mp)
    }
    test.settle()
  }
  const receive = (): void => {
    for (const mp of socket.splice(0)) {
      count('rx', mp)
      putnext(ends.b.bottom, mp)
    }
    test.settle()
    for (let mp = ends.b.getmsg(); mp !== null; test.settle(), mp = ends.b.getmsg()) {
      const bytes = Buffer.from(mp.dblk.bytes.subarray(mp.rptr, mp.wptr)).toString('hex')
      got.push(`${mp.offload} ${mp.csumStart} ${mp.csumOffset} ${messageBytes(mp)} ${bytes.slice(0, 1_200)}`)
      freemsg(mp)
    }
  }
  const burst = (sizes: readonly number[], times = 1): void => {
    for (let i = 0; i < times; i++) {
      send(sizes)
      receive()
    }
  }
  const restart = (end: 'a' | 'b'): Promise<void> => {
    ends[end].close()
    ends[end] = start(end === 'a' ? 0 : 1)
    return loaded()
  }
  const bundled = (): number => stateOf(ends.b).counters['bundled-in']
  /** Sends the bursts that use the device after a pause, and forgets them. */
  const warmUp = (): void => {
    const [length, frames, before] = [got.length, kernel.frames, { ...device }]
    burst(small(4))
    test.advance(milliseconds(1))
    burst(small(4))
    got.length = length
    kernel.frames = frames
    Object.assign(device, before)
  }
  warmUp()
  return { test, ends, kernel, device, socket, got, send, receive, burst, restart, bundled, warmUp }
}
type Link = Awaited<ReturnType<typeof link>>

const stateOf = (stream: Stream): Bypass => stream.find('bypass').state as Bypass

/** Runs a script without and with bundles, and expects the same results. @returns the link with bundles */
async function compare(script: (one: Link) => unknown, options?: Parameters<typeof link>[1]): Promise<Link> {
  const links = [await link(false, options), await link(true, options)]
  for (const one of links) await script(one)
  const [plain, bundled] = links.map(({ got, device, kernel, test }) => ({
    ...{ got, device, dropped: kernel.dropped },
    verdict: test.runtime.deviations.read().deviations,
  }))
  expect(plain!.got.length).toBeGreaterThan(0)
  expect(bundled).toEqual(plain)
  return links[1]!
}

describe('driver/bundles', () => {
  it('carries a burst under one note, with two counted copies, and sends a lone frame as it is', async () => {
    const { kernel, test, bundled } = await compare(({ burst }) => {
      for (const count of [1, 3, 65]) burst(small(count))
    })
    expect([kernel.frames, bundled()]).toEqual([1 + 3 + 2, 64])
    expect(test.arena.copies.link.bytes).toBe(64 * (2 * SMALL + VIRTIO_HEADER_SIZE))
  })

  it.each([Infinity, 1, 0])('keeps bytes, offloads and order among all sizes, with %d slots', async slots => {
    const sizes = [60, 60, 590, 200, 300, 591, 60, 61, 62, 63, 1_514, 97, 255, 590, 9_000, 60, 60, 60]
    const links = [await link(false, { slots }), await link(true, { slots })]
    for (const { burst } of links) burst(sizes, 50)
    expect(links[1]!.got).toEqual(links[0]!.got)
    expect(links[1]!.got).toHaveLength(50 * sizes.length)
    expect(links[1]!.bundled()).toBe(slots === 0 ? 0 : 50 * 14)
  })

  it.each([
    ['no memory is left', { slots: 0 }],
    ['the receiver does not know them', { isOld: true }],
  ])('sends none if %s', async (_name, options) => {
    expect((await compare(({ burst }) => burst(small(20)), options)).kernel.frames).toBe(20)
  })

  it('sends none while the link is captured', async () => {
    const { kernel } = await compare(({ burst, kernel, test }) => {
      kernel.capturedEnd = 1
      for (let i = 0; i < 13; i++, test.advance(milliseconds(40))) burst(small(4))
      kernel.frames = 0
      burst(small(20))
    })
    expect(kernel.frames).toBe(20)
  })

  it.each([0, 1])(
    'hides no frame from a capture that has just begun at end %d of a quiet link',
    async end => {
      const { bundled, kernel } = await compare(({ burst, kernel, test }) => {
        test.advance(milliseconds(60))
        kernel.capturedEnd = end
        for (let i = 0; i < 10; i++, test.advance(milliseconds(1))) burst(small(20))
      })
      // Only a probe can tell the receiver to look.
      expect([bundled(), kernel.frames]).toEqual([0, 200 + end])
    },
  )

  it.each([
    ['netem', true],
    ['unreadable', true],
    ['noqueue', false],
    ['blackhole', false],
  ])('after a pause, the qdisc %s gets each small and large frame: %s', async (qdisc, getsEach) => {
    const { burst, bundled, kernel, test, ends, got } = await link(true)
    test.advance(milliseconds(60))
    kernel.qdisc = qdisc
    for (let i = 0; i < 10; i++, test.advance(milliseconds(1))) burst([...small(20), 9_000, 9_000])
    const { counters } = stateOf(ends.a)
    expect(got).toHaveLength(220)
    expect([kernel.frames === 220, bundled() === 0]).toEqual([getsEach, getsEach])
    expect([counters['frames-captured'], counters['frames-out']]).toEqual(getsEach ? [20, 0] : [0, 20])
  })

  it('follows the qdisc twice a second while in use, and asks nothing for an idle link or lone frames', async () => {
    const { burst, kernel, test } = await link(true)
    const framesOfLastBurst = (qdisc: string): number => {
      kernel.qdisc = qdisc
      for (let i = 0; i < 15; i++, test.advance(milliseconds(40))) burst(small(4))
      kernel.frames = 0
      burst(small(20))
      return kernel.frames
    }
    kernel.asked = 0
    expect([framesOfLastBurst('tbf'), framesOfLastBurst('noqueue')]).toEqual([20, 2])
    for (let i = 0; i < 5; i++, test.advance(milliseconds(1_000))) burst([SMALL, 1_500])
    expect(kernel.asked).toBe(2)
  })

  it("passes frames up with their note's wait in the kernel, which the verdict counts as lateness", async () => {
    const { send, receive, socket, ends, test, bundled } = await link(true)
    const pace = new Pace(() => 0)
    test.runtime.pace = pace
    const waits: number[] = []
    const put: typeof putnext = (q, mp) => {
      waits.push(pace.inputWaitUs)
      putnext(q, mp)
    }
    const sides = { read: { put }, write: { put: putnext } }
    ends.b.push(builtIn({ name: 'above', hiwat: 1, lowat: 0, open: () => null, close() {}, ...sides }))
    send([...small(10), 1_000, 9_000])
    pace.inputWaitUs = 30_000
    for (const mp of socket.splice(0)) putnext(ends.b.bottom, mp)
    pace.inputWaitUs = 0
    receive()
    expect([waits, pace.inputWaitUs, bundled()]).toEqual([Array(12).fill(30_000), 0, 9])
  })

  it('loses nothing to a receiver that stalls for seconds, and bundles again afterwards', async () => {
    const { burst, bundled } = await compare(({ send, receive, warmUp, test }) => {
      for (let i = 0; i < 8; i++) {
        send(small(100))
        test.advance(milliseconds(i < 4 ? 10 : 1_000))
      }
      receive()
      warmUp()
    })
    const before = bundled()
    burst(small(20))
    expect(bundled() - before).toBe(19)
  })

  it('lets a full socket drop single frames, and at most one probe', async () => {
    const { send, receive, kernel, got } = await link(true, { socketFrames: 400 })
    send(Array(500).fill(600))
    for (let i = 0; i < 5; i++) send(small(100))
    receive()
    expect(got.length + kernel.dropped).toBe(1_000 + 1)
  })

  it('loses only what crosses a cut link, and bundles again afterwards', async () => {
    const links = [await link(false), await link(true)]
    for (const { burst, kernel, test } of links) {
      kernel.isCut = true
      burst(small(100), 8)
      kernel.isCut = false
      for (let i = 0; i < 5; i++, test.advance(milliseconds(40))) burst(small(12))
    }
    expect(links[1]!.got).toEqual(links[0]!.got)
    expect(links[1]!.device['tx-packets']).toBe(860)
    expect(links[1]!.bundled()).toBe(11)
  })

  it.each(['a', 'b'] as const)('goes on after %s has restarted with a bundle under way', async end => {
    const { kernel } = await compare(async ({ send, receive, burst, restart, warmUp }) => {
      send(small(20))
      const started = restart(end)
      receive()
      await started
      receive()
      warmUp()
      burst(small(20))
    })
    expect(kernel.frames).toBe(4)
  })

  it.each([
    // The first record follows the byte that the probe has skipped.
    ['a record that is too long', 1, ({ bytes, ring }) => putU16(bytes, slotAt(ring) + 1, 700)],
    ['an empty record', 2, ({ bytes, ring }) => putU16(bytes, slotAt(ring) + 13 + SMALL, 0)],
    ['an end that was never written', 1, (_, note) => note.dblk.bytes[note.wptr - 3]!++],
    ['an end inside a record', 9, (_, note) => note.dblk.bytes[note.wptr - 4]!--],
  ] as [string, number, (memory: Bypass['incoming'], note: Mblk) => unknown][])(
    'counts and drops a bundle with %s',
    async (_name, intact, damage) => {
      const { send, receive, burst, socket, ends, got } = await link(true)
      send(small(10))
      damage(stateOf(ends.b).incoming, socket[1]!)
      receive()
      burst(small(10))
      expect([stateOf(ends.b).counters['bundle-malformed'], got.length]).toEqual([1, intact + 10])
    },
  )
})
