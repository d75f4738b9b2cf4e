/** Mistakes that somebody could make in a cluster of members, and the run that finds each. */
import type { Mistake } from '../support/sim/mistaken.ts'

interface Found extends Mistake {
  /** With all kinds of faults by default. */
  readonly run?: 'runMembers' | 'runDeath' | 'runFlapping'
  /** First seed to try; 1 by default. */
  readonly seed?: number
}

export const MISTAKES: readonly Found[] = [
  {
    name: 'a member counts its time from the answer, not from the question',
    file: 'src/distributed/store/lease/lease.ts',
    right: 'this.deadline = after(sentAt, milliseconds(ttlMs * (1 - DRIFT)))',
    wrong: 'this.deadline = after(this.time.clock.now(), milliseconds(ttlMs * (1 - DRIFT)))',
    seed: 13,
  },
  {
    name: 'a member takes its clock for the clock of the store',
    file: 'src/distributed/store/lease/lease.ts',
    right: 'milliseconds(ttlMs * (1 - DRIFT))',
    wrong: 'milliseconds(ttlMs)',
  },
  {
    name: 'who is silent is taken for dead',
    file: 'src/distributed/cluster/work.ts',
    right: 'const isOwned = registered.has(before.owner)',
    wrong: 'const isOwned = eligible.has(before.owner)',
  },
  {
    name: 'a piece is given away before its program has returned',
    file: 'src/distributed/cluster/worker.ts',
    right: 'if (run !== undefined && !run.hasStopped) continue',
    wrong: '',
  },
  {
    name: 'a member that comes back begins while its former program goes on',
    file: 'src/distributed/cluster/worker.ts',
    right: '(!before.hasStopped || !before.piece.signal.aborted)',
    wrong: '!before.piece.signal.aborted',
  },
  {
    name: 'a master decides about pieces that changed hands since',
    file: 'src/distributed/cluster/decider.ts',
    right: 'return ifUnchanged(key, before.revision, change)',
    wrong: 'return change',
  },
  {
    name: 'two successors write their views one after the other',
    file: 'src/distributed/cluster/decider.ts',
    right: 'doIf(this.session.store, [unchanged(keys.view, viewRevision)], operations)',
    wrong: 'doIf(this.session.store, [], operations)',
  },
  {
    name: 'a master that hands over goes on until it hears that it has',
    file: 'src/distributed/cluster/decider.ts',
    right: 'this.resignedAt = viewRevision',
    wrong: '{}',
  },
  {
    name: 'the next owner has the number of the one before',
    file: 'src/distributed/cluster/work.ts',
    right: 'after: { owner: to, number: cluster.revision, next: 0n, isOver: false }',
    wrong: 'after: { owner: to, number: before.number, next: 0n, isOver: false }',
  },
  {
    name: 'after a pause of its watch a member reads all anew, and misses views',
    file: 'src/distributed/cluster/mirror.ts',
    right: "if (error instanceof StoreRefusal && error.reason === 'compacted') this.next = null",
    wrong: 'this.next = null',
  },
  {
    name: 'a member that was lost while it came waits for ever',
    file: 'src/stack/base/delay.ts',
    right: 'if (signal.aborted) resolve()',
    wrong: '',
  },
  {
    name: 'a drop is forgotten',
    file: 'src/distributed/cluster/decider.ts',
    right: 'count: (before?.count ?? 0) + 1',
    wrong: 'count: 1',
    run: 'runFlapping',
  },
  {
    name: 'successors wait for each other for too long',
    file: 'src/distributed/cluster/decider.ts',
    right: 'Math.min(turn, TURNS_MAX) * heartbeatMs',
    wrong: '(turn + 3) * heartbeatMs',
    run: 'runDeath',
  },
  {
    name: 'a member that was slow once counts as slow for ever',
    file: 'src/distributed/cluster/health.ts',
    right: ' && next > -BETTER_AFTER',
    wrong: '',
  },
]
