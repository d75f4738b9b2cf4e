/** Connects the checks to the framework. The package exports this class as `Runtime`. */
import { type RuntimeOptions, Runtime as StreamsRuntime } from '../streams/runtime.ts'
import { Checks } from './supervisor.ts'

/**
 * The resources that all streams of one stack share: memory, clock, timers, random numbers, scheduler and module
 * registry. A module gets it as `q.stream.runtime`, and a program as `node.runtime`.
 */
export class CheckedRuntime extends StreamsRuntime {
  constructor(options: RuntimeOptions) {
    super(options, runtime => new Checks(runtime))
  }
}
