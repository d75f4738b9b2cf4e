/** Collects what reaches the process, in place of the test runner's listeners, until it is disposed of. */
export class ProcessErrors implements Disposable {
  /** Uncaught exceptions and unhandled rejections. */
  readonly uncaught: unknown[] = []
  /** The text of each warning. */
  readonly warnings: string[] = []
  private readonly restores: (() => void)[] = []

  constructor() {
    this.replace('uncaughtException', error => this.uncaught.push(error))
    this.replace('unhandledRejection', error => this.uncaught.push(error))
    this.replace('warning', ({ message, detail = '' }) => this.warnings.push(`${message} ${detail}`))
  }

  private replace(event: string, listener: (error: Error & { detail?: string }) => void): void {
    const emitter: NodeJS.EventEmitter = process
    const others = emitter.rawListeners(event) as (() => void)[]
    emitter.removeAllListeners(event).on(event, listener)
    this.restores.push(() => {
      emitter.off(event, listener)
      for (const other of others) emitter.on(event, other)
    })
  }

  /** Waits for the ticks and rejections that are due. */
  flush(): Promise<void> {
    return new Promise(resolve => setImmediate(resolve))
  }

  [Symbol.dispose](): void {
    for (const restore of this.restores) restore()
  }
}
