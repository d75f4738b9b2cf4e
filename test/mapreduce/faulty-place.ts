/** A simulated worker that hangs, is slow, or has trouble with its disk. */

import {
  MemoryTaskBackend,
  SharedFolder,
} from '../../src/features/cluster/service/mapreduce/memory-task-backend.ts'
import type {
  DraftPart,
  MapOutput,
  MapWork,
} from '../../src/features/cluster/service/mapreduce/task-backend.ts'
import { WorkerTrouble } from '../../src/features/cluster/service/mapreduce/worker-fault.ts'
import { delay } from '../../src/stack/base/delay.ts'

export class FaultyFolder extends SharedFolder {
  isReadOnly = false
  /** Called before a master publishes the output. */
  beforePublish: () => Promise<unknown> = async () => {}
}

export class FaultyPlace extends MemoryTaskBackend {
  /** Tasks that begin now never end. */
  hangs = false
  /** The next task takes so many times as long. */
  slowness = 1
  /** The outputs of other workers have no room here. */
  isFull = false
  /** The outputs of its own map tasks have no room here. */
  hasNoScratch = false
  declare protected readonly shared: FaultyFolder

  get left(): string[] {
    return [...this.files.keys()]
  }

  protected override async work(signal: AbortSignal, onProgress: (bytes: number) => void): Promise<void> {
    while (this.hangs) {
      await delay(this.time, 100)
      signal.throwIfAborted()
    }
    const { slowness } = this
    this.slowness = 1
    await super.work(signal, onProgress, slowness)
  }

  override async map(work: MapWork): Promise<MapOutput> {
    if (this.hasNoScratch) throw new WorkerTrouble('no space left on device')
    return super.map(work)
  }

  override async publish(draft: string, output: string, parts: readonly DraftPart[]): Promise<void> {
    await this.shared.beforePublish()
    await super.publish(draft, output, parts)
  }

  override async append(name: string, bytes: Uint8Array): Promise<void> {
    if (this.isFull) throw new Error('no space left on device')
    await super.append(name, bytes)
  }

  override async beginOutput(draft: string): Promise<void> {
    if (this.shared.isReadOnly) throw new Error('read-only file system')
    await super.beginOutput(draft)
  }
}
