/** Mistakes that somebody could make, and the seed of a campaign that finds each. */
import type { Mistake } from '../support/sim/mistaken.ts'

/** Faults of all stores, one after the other: `of` gives one of them. */
const eachStore = (times: readonly number[], of: (store: string) => string): string[] =>
  times.flatMap((ms, at) => [`at ${ms}ms: ${of(`s${(at % 3) + 1}`)}`])

const OFTEN = [400, 700, 1_000, 1_300, 1_600, 1_900, 2_200, 2_500, 2_800]
const SLOW_DISKS = ['s1', 's2', 's3'].map(store => `at 1ms: disk ${store} stall=100ms for=3s`)
const PAUSES = ['at 500ms: pause c1 for=1200ms', 'at 1200ms: pause c2 for=1200ms']

/** What finds a mistake: the faults of a seed, or those that are named. */
interface Found extends Mistake {
  /** `stores` by default. */
  readonly lab?: string
  readonly seed?: number
  readonly faults?: readonly string[]
}

export const MISTAKES: readonly Found[] = [
  {
    name: 'a member whose log has rotted votes before the others have brought it up to date',
    file: 'src/distributed/store/raft/raft-state.ts',
    right: 'return this.log.vote.candidate === VOTE_LOST',
    wrong: 'return false',
    lab: 'replicated',
    faults: ['at 3s: kill s3 for=1500ms', 'at 4s: kill s2 for=3s', 'at 4001ms: rot s1 for=200ms'],
  },
  {
    name: 'a flush is done when it is written, before the disk has it',
    file: 'src/distributed/store/journal/segments.ts',
    right: 'await this.files.get(this.current)!.writeDurably(bytes, at)\n    this.at += bytes.length',
    wrong: 'await this.files.get(this.current)!.write(bytes, at)\n    this.at += bytes.length',
    seed: 1,
  },
  {
    name: 'the folder of a new segment is not synced',
    file: 'src/distributed/store/journal/segments.ts',
    right: 'await this.disk.syncFolder(this.folder)\n    this.files.set(number, file)',
    wrong: 'this.files.set(number, file)',
    faults: eachStore(OFTEN, store => `power-off ${store} for=20ms`),
  },
  {
    name: 'a snapshot gets its name before the disk has its bytes',
    file: 'src/distributed/base/whole-file.ts',
    right: 'await file.sync()',
    wrong: '',
    seed: 1,
  },
  {
    name: 'a journal that could not be read keeps its lock',
    file: 'src/distributed/store/server/store.ts',
    right: 'await journal.abandon()\n      throw error',
    wrong: 'throw error',
    seed: 9,
    faults: ['s1', 's2', 's3'].map(store => `at 500ms: disk ${store} error=10% for=2s`),
  },
  {
    name: 'the fence lets everybody in',
    file: 'src/distributed/store/lease/fence.ts',
    right: 'if (number < this.newest)',
    wrong: 'if (number < 0n)',
    faults: PAUSES,
  },
  {
    name: 'a participant says yes before that is durable',
    file: 'src/distributed/store/server/joint-txns.ts',
    right: 'await this.commands.propose({ kind: CommandKind.PREPARE, prepare })',
    wrong:
      'this.state.check(prepare.change)\n    this.commands.propose({ kind: CommandKind.PREPARE, prepare }).catch(() => {})',
    faults: [...SLOW_DISKS, ...eachStore(OFTEN, store => `power-off ${store} for=20ms`)],
  },
  {
    name: 'the decision is told before it is durable',
    file: 'src/distributed/store/commit/coordinator.ts',
    right: 'const done = await store.joint.commit(commit)',
    wrong:
      'for (const { store: place } of writers) void this.sendOutcome(place, id, true)\n    const done = await store.joint.commit(commit)',
    faults: [...SLOW_DISKS, ...eachStore(OFTEN, store => `power-off ${store} for=20ms`)],
  },
  {
    name: 'a commit does not look whether what was read has changed',
    file: 'src/distributed/store/client/transaction.ts',
    right: 'compares: [...conditions, ...this.reads.values()]',
    wrong: 'compares: [...conditions]',
    faults: [],
  },
  {
    name: 'what is prepared locks nothing',
    file: 'src/distributed/store/state/state.ts',
    right: 'this.locks.add(name, txnAccess(prepare.change.txn))',
    wrong: '',
    faults: [],
  },
  {
    name: 'a participant hears of a commit, and does not do its part',
    file: 'src/distributed/store/state/state.ts',
    right: '? this.applyPart(prepared.change)',
    wrong: '? this.commitRevision(null)',
    faults: [],
  },
  {
    name: 'a coordinator that starts again takes its commits for aborted',
    file: 'src/distributed/store/commit/coordinator.ts',
    right: 'return store.joint.hasCommitted(id) ? Outcome.COMMITTED : Outcome.ABORTED',
    wrong: 'return Outcome.ABORTED',
    faults: [
      ...['s1--s2', 's2--s3', 's3--s1'].map(link => `at 1ms: impair ${link} delay=50ms for=3s`),
      ...eachStore(OFTEN, store => `kill ${store} for=20ms`),
    ],
  },
  {
    name: 'a commit goes on although one store said no',
    file: 'src/distributed/store/commit/coordinator.ts',
    right: 'if (refusal === undefined) return',
    wrong: 'if (refusal !== null) return',
    faults: [],
  },
  {
    name: 'who is in line for a lease takes it at once',
    file: 'src/distributed/store/lease/leases.ts',
    right: 'if (before === null) return',
    wrong: 'return',
    faults: [],
  },
  {
    name: 'a change of what was read is overlooked',
    file: 'src/distributed/store/state/execute.ts',
    right: 'compareBigints(history.lastChangeIn(compare.key, compare.end), compare.number)',
    wrong: 'compareBigints(0n, compare.number)',
    faults: [],
  },
  {
    name: 'a store that starts again leaves out the first command behind its snapshot',
    file: 'src/distributed/store/server/store.ts',
    right: 'journal.read(restored.applied + 1)',
    wrong: 'journal.read(restored.applied + 2)',
    faults: eachStore(OFTEN, store => `kill ${store} for=20ms`),
  },
  {
    name: 'a call between members times out after 500 ms, however slow their link has become',
    file: 'src/distributed/store/raft/links.ts',
    right: 'dial: () => this.dial(member, Number.POSITIVE_INFINITY)',
    wrong: 'dial: () => this.dial(member, 500)',
    lab: 'far-members',
    seed: 2,
  },
]
