/** Runs a program under a guard, so that all its processes end before its lease does. */

import type { Lease } from '../../../../distributed/store/lease/lease.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { cannotRun, GroupSignalDetector } from '../../../../stack/host/process/foreground.ts'
import { GuardedPrograms } from '../../../../stack/host/process/guarded-programs.ts'
import type { Invocation } from '../../../../tools/cli/command.ts'

/** Longest time between SIGTERM and SIGKILL. */
const GRACE_MS = 1_000
/**
 * Fractions of the lease's TTL, each capped at `GRACE_MS`. SIGKILL precedes expiry by `EARLY_SHARE`, and SIGTERM
 * precedes SIGKILL by `WARNING_SHARE`.
 */
const EARLY_SHARE = 0.1
const WARNING_SHARE = 0.15

export interface HeldLeases {
  readonly ttlMs: number
  /** The lease that the user named. An operator may revoke it at any time. */
  readonly named: Lease
  /**
   * A second lease that keeps the next program from starting until this program has ended, even if `named` is revoked.
   */
  readonly running: Lease
}

/**
 * @returns the program's exit code, once all its processes have exited
 * @throws StackError if the program cannot be run, or was stopped because a lease ended
 */
export async function runLeased({ args, out, signal }: Invocation, leases: HeldLeases): Promise<number> {
  const { ttlMs, named, running } = leases
  const earlyMs = Math.min(GRACE_MS, ttlMs * EARLY_SHARE)
  const programs = new GuardedPrograms(earlyMs, [0, out.json ? 2 : 1, 2])
  const witness = new GroupSignalDetector()
  const missed = new AbortController()
  try {
    await programs.ready()
    signal.throwIfAborted()
    const onStarted = (pid: number): void => {
      const pass = async (): Promise<void> => {
        if (!(await witness.reached(pid))) missed.abort()
      }
      if (signal.aborted) void pass()
      else signal.addEventListener('abort', pass, { once: true })
    }
    const end = await programs.run(
      {
        command: args.rest,
        env: { ...process.env, PUTNEXT_LEASE: `${named.number}` },
        output: null,
        timeoutMs: 0,
        graceMs: GRACE_MS,
        warningMs: Math.min(GRACE_MS, ttlMs * WARNING_SHARE),
      },
      {
        stop: named.signal,
        kill: running.signal,
        interrupt: missed.signal,
        onStarted,
        remainingMs: () => Math.min(running.remainingMs, named.signal.aborted ? ttlMs : named.remainingMs),
      },
    )
    if (end.kind === 'failed') throw cannotRun(args.rest[0]!, end.errno)
    named.check()
    running.check()
    if (end.by === 'itself') return end.exitCode
    throw end.by === 'late' || Math.min(named.remainingMs, running.remainingMs) <= earlyMs
      ? new StackError('ERR_TIMED_OUT', 'the lease has ended: it was not renewed in time')
      : new StackError('ERR_HOST', 'the program was ended, because its watchdog process was killed')
  } finally {
    witness.close()
    programs.close()
  }
}
