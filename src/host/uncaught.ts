/** Uncaught errors and unhandled promise rejections of this process. */

/** Listens for uncaught errors and rejections in this process, until {@link forget}. */
export class Uncaught {
  /**
   * Receives errors for which `isKnown` is false. If null, such an error ends the process as if there were no listener.
   */
  others: ((error: unknown) => void) | null = null
  private readonly isKnown: (error: unknown, isRejection: boolean) => boolean
  private readonly onError = (error: unknown): void => this.onUncaught(error, false)
  private readonly onRejection = (error: unknown): void => this.onUncaught(error, true)

  /** @param isKnown - whether the error has been handled */
  constructor(isKnown: (error: unknown, isRejection: boolean) => boolean) {
    this.isKnown = isKnown
    process.on('uncaughtException', this.onError)
    process.on('unhandledRejection', this.onRejection)
  }

  forget(): void {
    process.off('uncaughtException', this.onError)
    process.off('unhandledRejection', this.onRejection)
  }

  private onUncaught(error: unknown, isRejection: boolean): void {
    if (this.isKnown(error, isRejection)) return
    if (this.others !== null) return this.others(error)
    this.forget()
    setImmediate(() => {
      throw error
    })
  }
}
