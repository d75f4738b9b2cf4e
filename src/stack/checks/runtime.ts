/**
 * Connects the checks to the framework. Code that makes a `Runtime` imports the class from here: without this file, its
 * constructor throws. The file also adds the members for failures and reloading to `Stream` and `Runtime`.
 */
import type { AnyDriver, AnyModule, AnyQueue, DriverLinkSettings } from '../streams/module.ts'
import { Runtime } from '../streams/runtime.ts'
import { Stream } from '../streams/stream.ts'
import { superviseWith } from '../streams/supervisor.ts'
import { ModuleFailures } from './failures.ts'
import { moduleFault, takeOff } from './faults.ts'
import { LeakWatch } from './leak-watch.ts'
import { openSuccessor, setDriver, takeOver } from './replace.ts'
import { Checks } from './supervisor.ts'

export { Runtime }

declare module '../streams/runtime.ts' {
  interface Runtime {
    /** The modules that have failed, and were neither replaced nor dismissed. */
    readonly failures: ModuleFailures
    /** @internal */
    readonly leaks: LeakWatch
  }
}

declare module '../streams/stream.ts' {
  interface Stream {
    /**
     * Opens a new version of a module to replace an instance, with that instance's options. Nothing changes until
     * {@link takeOver}.
     * @param old - the instance's read queue; an instance that threw has no state to hand over
     * @throws StackError if `open` throws
     * @kept
     */
    openSuccessor(old: AnyQueue, info: AnyModule): AnyQueue
    /**
     * Replaces the instance `old` with its successor, and closes `old`. Messages on the old queues go to the successor.
     * @kept
     */
    takeOver(old: AnyQueue, read: AnyQueue): void
    /**
     * Opens another driver at the bottom, and closes the old one. No stream may be linked below.
     * @throws if `open` throws; the stream is unchanged then
     * @kept
     */
    setDriver(
      info: AnyDriver,
      options?: unknown,
      link?: DriverLinkSettings,
      onFault?: ((q: AnyQueue, error: unknown) => void) | null,
    ): void
    /**
     * Handles an exception from a procedure on this stream. A module is removed, and a driver stays. A fault in a head
     * or in a multiplexor's lower side goes only to the runtime's listener.
     * @kept
     */
    moduleFault(q: AnyQueue, error: unknown): void
    /**
     * Removes a module that has failed, and remembers it until it is replaced or dismissed. If it asked for that, a
     * stopper takes its place.
     * @param place - the file and line of the failure, if they are known
     * @kept
     */
    takeOff(read: AnyQueue, reason: string, place?: string | null): void
  }
}

for (const [name, value] of Object.entries({ openSuccessor, takeOver, setDriver, moduleFault, takeOff }))
  Object.defineProperty(Stream.prototype, name, { value, writable: true, configurable: true })

superviseWith(runtime => {
  Object.assign(runtime, { failures: new ModuleFailures(), leaks: new LeakWatch() })
  return new Checks(runtime)
})
