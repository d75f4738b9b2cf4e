/** Uncaught errors and unhandled promise rejections of this process. */

const listeners = (): [errors: number, rejections: number] => [
  process.listenerCount('uncaughtException'),
  process.listenerCount('unhandledRejection'),
]

/** The listeners that the thread had before it ran a whole program; null if it runs none. */
let beforeProgram: ReturnType<typeof listeners> | null = null

/** Listeners that are added from now on are a program's, and handle its errors as they do in a process of its own. */
export function expectProgram(): void {
  beforeProgram = listeners()
}

function programHandles(error: unknown, isRejection: boolean): boolean {
  if (beforeProgram === null) return false
  const [errors, rejections] = listeners()
  if (isRejection && rejections > beforeProgram[1]) return true
  if (errors <= beforeProgram[0]) return false
  // Node does this only for a rejection that has no listener at all.
  if (isRejection) (process as NodeJS.EventEmitter).emit('uncaughtException', error, 'unhandledRejection')
  return true
}

/** Number of listeners of {@link UncaughtListener} that are at work. */
let activeListeners = 0

/** True if Putnext, and not a user's program, decides on the uncaught errors of this thread. */
export const isListening = (): boolean => activeListeners > 0

/**
 * Takes some uncaught errors away from a process that belongs to a user's program. All others go their usual way.
 * It cannot be undone, and it yields to an {@link UncaughtListener}.
 * @param isKnown - whether the error has been handled
 */
export function claimUncaught(isKnown: (error: unknown) => boolean): void {
  process.addUncaughtExceptionCaptureCallback(error => activeListeners === 0 && isKnown(error))
}

/** Listens for uncaught errors and rejections in this process, until {@link detach}. */
export class UncaughtListener {
  /**
   * Receives errors for which `isKnown` is false. If null, such an error ends the process as if there were no listener.
   */
  onUnknown: ((error: unknown) => void) | null = null
  private readonly isKnown: (error: unknown, isRejection: boolean) => boolean
  private readonly onError = (error: unknown): void => this.onUncaught(error, false)
  private readonly onRejection = (error: unknown): void => this.onUncaught(error, true)

  /** @param isKnown - whether the error has been handled */
  constructor(isKnown: (error: unknown, isRejection: boolean) => boolean) {
    this.isKnown = isKnown
    activeListeners++
    process.on('uncaughtException', this.onError)
    process.on('unhandledRejection', this.onRejection)
  }

  detach(): void {
    if (process.listeners('uncaughtException').includes(this.onError)) activeListeners--
    process.off('uncaughtException', this.onError)
    process.off('unhandledRejection', this.onRejection)
  }

  private onUncaught(error: unknown, isRejection: boolean): void {
    if (programHandles(error, isRejection) || this.isKnown(error, isRejection)) return
    if (this.onUnknown !== null) return this.onUnknown(error)
    this.detach()
    setImmediate(() => {
      throw error
    })
  }
}
