/** The framework's `StreamSupervisor`: leads each step that the framework reports to the file that checks it. */

import type { Mblk } from '../streams/mblk/mblk.ts'
import { type AnyModule, type AnyQueue, type FaultPolicy, isDriver } from '../streams/module.ts'
import type { Runtime } from '../streams/runtime.ts'
import type { Stream } from '../streams/stream.ts'
import type { StreamSupervisor } from '../streams/supervisor.ts'
import { checkSent, transferOwnership } from './calls/sent.ts'
import { checkResult } from './code-failure.ts'
import { admit, mustBePolicy } from './declaration.ts'
import { drain, resetConnection } from './drain.ts'
import { clearFailedInstances, clearFailures, replaceFailed, stopperOf } from './failed-instances.ts'
import { closeFault, moduleFault } from './faults.ts'
import { watchLoss } from './held-data.ts'
import { recordOptions, recordPolicy } from './instance.ts'
import { LeakWatch } from './leak-watch.ts'
import { ModuleSupervisor } from './module-supervisor.ts'
import { locateOpenError } from './open-error.ts'

export class Checks implements StreamSupervisor {
  readonly offered = checkSent
  readonly inserted = replaceFailed
  readonly closeFault = closeFault
  private readonly leaks = new LeakWatch()
  private readonly runtime: Runtime

  constructor(runtime: Runtime) {
    this.runtime = runtime
  }

  attach(read: AnyQueue, info: AnyModule, upper?: AnyQueue): void {
    if (isDriver(info)) admit(info)
    const supervisor = new ModuleSupervisor(read, info)
    supervisor.onFault = upper?.keeper?.onFault ?? null
    read.keeper = read.other.keeper = supervisor
    read.entry = read.other.entry = ModuleSupervisor.runPut
  }

  run<Argument, Result>(
    { keeper }: AnyQueue,
    hook: string,
    work: (argument: Argument) => Result,
    self: unknown,
    argument: Argument,
  ): Result {
    if (keeper!.hasFailed && hook === 'timer') return undefined as Result
    return keeper!.run(hook, work, self, argument)
  }

  admit(read: AnyQueue, options: unknown, onFault: FaultPolicy | undefined, open: () => void): void {
    const { info, stream } = read
    try {
      admit(info)
      mustBePolicy(onFault, info.name)
      open()
    } catch (error) {
      throw locateOpenError(info, stream.name, error)
    }
    recordOptions(read, options)
    recordPolicy(read, onFault)
  }

  leaving(read: AnyQueue, isClosing: boolean): () => void {
    const { info, stream } = read
    drain(read, true)
    if (read.removed) return () => {}
    const hasLost = watchLoss(read, isClosing ? 'close' : 'pop')
    return () => {
      if (hasLost())
        resetConnection(stream, `the module ${info.name} was removed while it held data`, isClosing)
      if (!isClosing) clearFailedInstances(stream, one => stopperOf(one) === read)
    }
  }

  closed(stream: Stream): void {
    clearFailures(stream, () => true)
  }

  sent(mp: Mblk): void {
    transferOwnership(mp, this.runtime.arena.running)
  }

  fault(q: AnyQueue, error: unknown): void {
    moduleFault(q, error)
  }

  promised(q: AnyQueue, hook: string, promise: unknown): void {
    try {
      checkResult(this.runtime, q.info, hook, promise)
    } catch (error) {
      this.fault(q, error)
    }
  }

  watch(now: number): void {
    this.leaks.check(this.runtime, now)
  }
}
