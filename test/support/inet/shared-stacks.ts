/** The stacks of a node's processors in one thread, and a peer. The test decides at which one each packet arrives. */
import { milliseconds } from '../../../src/stack/base/time.ts'
import { Lockstep } from '../../../src/stack/checks/lockstep.ts'
import { makeMailMemory } from '../../../src/stack/inet/share/mail.ts'
import type { StackShare } from '../../../src/stack/inet/share/share.ts'
import { InetStack } from '../../../src/stack/inet/stack.ts'
import { LINK_FRAMES } from '../../../src/stack/streams/link-info.ts'
import { Arena } from '../../../src/stack/streams/mblk/arena.ts'
import type { Runtime } from '../../../src/stack/streams/runtime.ts'
import { TestLink } from './test-link.ts'

export const NODE = ['10.0.0.2', 'fd00:0:0:1::2'] as const
export const PEER = ['10.0.0.1', 'fd00:0:0:1::1'] as const
const prefixes = ([v4, v6]: readonly string[]): string[] => [`${v4}/24`, `${v6}/64`]

export interface LinkedStack {
  readonly runtime: Runtime
  readonly stack: InetStack
  readonly link: TestLink
}

export class SharedStacks {
  readonly processors: (LinkedStack & { readonly share: StackShare })[] = []
  /** Packets that the processors have sent, each with its sender. */
  readonly sent: { readonly by: number; readonly bytes: Uint8Array }[] = []
  peer!: LinkedStack
  /** The processor at which the next packet arrives. */
  place: () => number = () => 0
  readonly time = new Lockstep(new Arena({ sizeBytes: 16 * 1024 * 1024, poison: true }))
  private readonly frames: boolean

  private constructor(frames: boolean) {
    this.frames = frames
  }

  static async start(count: number, frames = false): Promise<SharedStacks> {
    const site = new SharedStacks(frames)
    const memory = makeMailMemory(count)
    for (let index = 0; index < count; index++) {
      const one = site.newStack()
      site.processors.push({ ...one, share: await one.stack.share(memory, index) })
      site.attach(one, '02:00:00:00:00:02', index === 0 ? prefixes(NODE) : [])
    }
    // A node with one processor passes nothing on.
    if (count === 1) site.processors[0]!.share.close()
    site.newPeer('02:00:00:00:00:01')
    site.run(5_000)
    return site
  }

  /** Replaces the peer by one with the same addresses. */
  newPeer(mac: string): void {
    this.peer?.stack.close()
    this.peer = this.newStack()
    this.attach(this.peer, mac, prefixes(PEER))
  }

  private newStack(): LinkedStack {
    const runtime = this.time.add(this.time.runtimes.length + 1)
    const link = new TestLink(runtime, { capabilities: this.frames ? LINK_FRAMES : 0 })
    return { runtime, link, stack: new InetStack(runtime) }
  }

  private attach({ stack, link }: LinkedStack, mac: string, addresses: readonly string[]): void {
    if (this.frames) link.stream.push('ether', { mac })
    stack.attachLink(link.stream, { name: 'eth0', addresses })
  }

  /** Copies the first processor's tables as threads do, then moves packets for some virtual time. */
  run(ms = 500): void {
    const [first, ...others] = this.processors.map(({ share }) => share.tables)
    for (const [i, tables] of others.entries()) {
      tables.copy(structuredClone(first!.owned()))
      first!.joinFor(i + 1, structuredClone(tables.groups()))
    }
    for (let left = ms; left > 0; left -= 50) {
      while (this.move());
      this.time.advance(milliseconds(50))
    }
    while (this.move());
  }

  private move(): boolean {
    this.time.settle()
    let moved = false
    for (const [by, { link, share }] of this.processors.entries()) {
      if (share.poll()) moved = true
      for (const bytes of link.take()) {
        this.sent.push({ by, bytes })
        this.peer.link.bring(bytes)
        moved = true
      }
    }
    for (const bytes of this.peer.link.take()) {
      this.processors[this.place()]!.link.bring(bytes)
      moved = true
    }
    return moved
  }

  /** A counter of each processor. */
  counted(part: string, name: string): number[] {
    return this.processors.map(({ stack }) => stack.counters()[part]![name]!)
  }

  finish(): void {
    for (const { stack } of [...this.processors, this.peer]) stack.close()
    this.time.finish()
  }
}
