/** Runs a feed until the end of the test, and keeps its entries. */
import { onTestFinished } from 'vitest'
import type { Outline, TimelineEntry } from '../../src/node/watch/entries.ts'
import type { Feed } from '../../src/tools/view/feed.ts'
import type { LabControls } from '../../src/tools/view/service/page-source.ts'
import { until } from './until.ts'

type EntryOf<Type> = Extract<TimelineEntry, { type: Type }>

export class FollowedFeed {
  readonly entries: TimelineEntry[] = []
  /** The outlines after the first. */
  readonly outlines: Outline[] = []
  readonly controls: LabControls
  readonly ended: Promise<void>
  private readonly stopping = new AbortController()

  constructor(feed: Feed) {
    this.controls = feed.controls!
    this.ended = feed.run(
      entries => this.entries.push(...entries),
      this.stopping.signal,
      outline => this.outlines.push(outline),
    )
    onTestFinished(() => this.stop())
  }

  stop(): Promise<void> {
    this.stopping.abort()
    return this.ended
  }

  all<Type extends TimelineEntry['type']>(type: Type): EntryOf<Type>[] {
    return this.entries.filter((entry): entry is EntryOf<Type> => entry.type === type)
  }

  /** The faults so far, in the words of a lab file. */
  get faults(): string[] {
    return this.all('fault').map(({ action, targets, options }) =>
      [action, ...targets, ...Object.entries(options).map(pair => pair.join('='))].join(' '),
    )
  }

  /** Waits for an entry. */
  async one<Type extends TimelineEntry['type']>(
    type: Type,
    matches: (entry: EntryOf<Type>) => boolean = () => true,
  ): Promise<EntryOf<Type>> {
    await until(() => this.all(type).some(matches), `an entry of type ${type} with ${matches}`)
    return this.all(type).find(matches)!
  }

  /** Pushes a module below the head of a stream, and waits until the plumbing shows it. */
  async push(node: string, stream: string, module: string): Promise<void> {
    await this.controls.plumb({ op: 'insert', at: { node, stream, module: 'head' }, module })
    await this.one(
      'plumbing',
      entry =>
        entry.node === node && entry.streams.some(one => one.instances.some(({ label }) => label === module)),
    )
  }

  /** @returns the first four bytes of a capture, in hex */
  async captureStart(node: string, stream: string): Promise<string> {
    const over = new AbortController()
    for await (const chunk of this.controls.capture({ node, stream, module: 'head' }, over.signal)) {
      over.abort()
      return Buffer.from(chunk).toString('hex', 0, 4)
    }
    return ''
  }
}

export const PCAPNG_START = '0a0d0d0a'
