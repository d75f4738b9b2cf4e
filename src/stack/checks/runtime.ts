/** Connects the checks to the framework. The package exports this class as `Runtime`. */
import { type RuntimeOptions, Runtime as StreamsRuntime } from '../streams/runtime.ts'
import { LeakWatch } from './leak-watch.ts'
import { Checks } from './supervisor.ts'

/**
 * The resources that all streams of one stack share: memory, clock, timers, random numbers, scheduler and module
 * registry. A module gets it as `q.stream.runtime`, and a program as `node.runtime`.
 */
export class CheckedRuntime extends StreamsRuntime {
  /**
   * Only for a module that imports its own copy of Putnext 0.7.0, whose calls set `isNeeded` here. It is optional so
   * that `q.stream.runtime` has this class's type.
   * @internal
   */
  readonly leaks?: LeakWatch

  constructor(options: RuntimeOptions) {
    const leaks = new LeakWatch()
    super(options, runtime => new Checks(runtime, leaks))
    this.leaks = leaks
  }
}
