/** A stack of its own for tests of sockets: driven by the event loop, with its loopback, poisoned and checked at the end. */
import { Prng } from '../../../src/stack/base/prng.ts'
import { type Clock, instant, ManualClock } from '../../../src/stack/base/time.ts'
import { CheckedRuntime } from '../../../src/stack/checks/runtime.ts'
import { InetStack, type InetStackOptions } from '../../../src/stack/inet/stack.ts'
import type { SocketHost } from '../../../src/stack/socket/host.ts'
import { Arena, type ArenaOptions } from '../../../src/stack/streams/mblk/arena.ts'

export interface TestHost extends SocketHost {
  readonly stack: InetStack
  /** How many reasons there are to keep the program running. */
  refs(): number
  /** Runs what is left to do, here and now. */
  settle(): void
  /** Closes the stack and checks that every block came home. */
  finish(): Promise<void>
}

/** In real time: for what waits for deadlines. */
export function makeNetHost(arenaOptions: ArenaOptions = {}): TestHost {
  const clock = { now: () => instant(performance.now() * 1_000) }
  return makeTestHost({ sizeBytes: 32 * 1024 * 1024, ...arenaOptions }, clock)
}

/** @param clock - stands still by default */
export function makeTestHost(
  arenaOptions: ArenaOptions = {},
  clock: Clock = new ManualClock(),
  options: InetStackOptions = {},
): TestHost {
  const arena = new Arena({ sizeBytes: 16 * 1024 * 1024, poison: true, ...arenaOptions })
  let scheduled = false
  let closed = false
  let refs = 0
  let alarm: NodeJS.Timeout | undefined
  const random = new Prng(1)
  const runtime = new CheckedRuntime({
    arena,
    clock,
    random,
    identity: random,
    wake: () => {
      if (scheduled || closed) return
      scheduled = true
      setImmediate(() => {
        scheduled = false
        settle()
      })
    },
  })
  const settle = (): void => {
    while (runtime.turn());
    clearTimeout(alarm)
    const due = runtime.timers.pollAt()
    if (due === null || closed || clock instanceof ManualClock) return
    alarm = setTimeout(settle, Math.max(0, Math.ceil((due - clock.now()) / 1_000)))
  }
  const stack = new InetStack(runtime, options)
  return {
    runtime,
    stack,
    keepalive: {
      ref: () => {
        refs++
      },
      unref: () => {
        refs--
      },
    },
    refs: () => refs,
    settle,
    async finish() {
      settle()
      stack.close()
      settle()
      for (let i = 0; i < 3; i++) await new Promise(resolve => setImmediate(resolve))
      settle()
      closed = true
      clearTimeout(alarm)
      for (const stream of [...runtime.streams]) stream.close()
      arena.assertWhole()
    },
  }
}
