/** The health of a store that is kept in etcd: etcd has answered a read lately. */
import { SerialTask } from '../../../../distributed/base/serial-task.ts'
import type { TimeSource } from '../../../../stack/base/delay.ts'

/** Pause between two reads, in ms. A read itself outlasts an election of etcd. */
const PAUSE_MS = 5_000

export class EtcdHealth {
  problem: string | null = null
  private readonly reader: SerialTask

  constructor(time: TimeSource, read: () => Promise<unknown>) {
    this.reader = new SerialTask(time, async () => {
      this.problem = await read().then(
        () => null,
        (error: Error) => `etcd does not answer a read: ${error.message}`,
      )
      this.reader.schedule(PAUSE_MS)
    })
    this.reader.schedule(PAUSE_MS)
  }

  end(): void {
    this.reader.end()
  }
}
