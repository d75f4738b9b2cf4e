/** The thread of `watchdog.ts`. */

/** Indices in the memory that the two threads share. */
export const WATCHDOG_SLOTS = {
  /** The number of the call that runs; 0 if none does. It is negated when the call is to be stopped. */
  call: 0,
  limitMs: 1,
  /** 1 if no call has begun since the last check. The watchdog then waits for one, so an idle process is not woken. */
  isIdle: 2,
} as const

/** The thread runs the text of this function, so it must use nothing else of this module. */
export async function watchMainThread(slots: typeof WATCHDOG_SLOTS): Promise<never> {
  const CHECK_MS = 25
  const LONG_LIMIT_MS = 1_000
  /** The unit of times in /proc, in ms. */
  const JIFFY_MS = 10
  const shared: Int32Array = process.getBuiltinModule('node:worker_threads').workerData
  const { readFileSync } = process.getBuiltinModule('node:fs')
  const never = new Int32Array(new SharedArrayBuffer(4))
  /** Far cheaper than a timer, and the thread has nothing else to do. */
  const sleep = (): unknown => Atomics.wait(never, 0, 0, CHECK_MS)

  /** Without /proc, the thread counts as sleeping. @see proc_pid_stat(5) */
  function mainThread(): { isSleeping: boolean; ranMs: number } {
    try {
      const text = readFileSync(`/proc/self/task/${process.pid}/stat`, 'latin1')
      const fields = text.slice(text.lastIndexOf(')') + 2).split(' ')
      return { isSleeping: fields[0] === 'S', ranMs: (Number(fields[11]) + Number(fields[12])) * JIFFY_MS }
    } catch {
      return { isSleeping: true, ranMs: 0 }
    }
  }

  /** Sleep is counted in checks, which a paused process does not make. @returns false if the call ends in time */
  function exceedsLimit(call: number): boolean {
    // Nearly every call is over one check later. With a long limit, /proc is read only for the others.
    if (shared[slots.limitMs]! >= LONG_LIMIT_MS) sleep()
    if (Atomics.load(shared, slots.call) !== call) return false
    let before = mainThread()
    for (let spentMs = 0; spentMs < shared[slots.limitMs]!;) {
      sleep()
      if (Atomics.load(shared, slots.call) !== call) return false
      const now = mainThread()
      spentMs += Math.max(now.ranMs - before.ranMs, now.isSleeping ? CHECK_MS : 0)
      before = now
    }
    return true
  }

  async function stop(call: number): Promise<void> {
    const session = new (process.getBuiltinModule('node:inspector/promises').Session)()
    session.connectToMainThread()
    const expression = "process.getBuiltinModule('node:inspector').url()"
    const { result } = await session.post('Runtime.evaluate', { expression })
    // A debugger may hold the call at a breakpoint.
    if (result.type !== 'string' && Atomics.compareExchange(shared, slots.call, call, -call) === call)
      await session.post('Runtime.terminateExecution')
    session.disconnect()
  }

  // The wait for the inspector's answer does not keep a thread running.
  setInterval(() => {}, 2 ** 30)
  for (;;) {
    Atomics.store(shared, slots.isIdle, 1)
    sleep()
    const call = Atomics.load(shared, slots.call)
    // It sleeps only after a whole period without a call, since waking it costs the main thread a system call.
    if (call <= 0) Atomics.wait(shared, slots.isIdle, 1)
    else if (exceedsLimit(call)) await stop(call)
  }
}
