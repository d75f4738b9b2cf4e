/** Transactions across the stores of a simulated lab, and their outcome on each node. */

import { connectStore } from '../../../distributed/store/client/remote.ts'
import { commitAmong, commitTogether, type Share } from '../../../distributed/store/commit/together.ts'
import { markProgram, Player, type Plays, type ResultLine } from '../../../lab/player/player.ts'
import { COMMIT_PROTOCOLS } from './events.ts'

type CommitProtocol = (typeof COMMIT_PROTOCOLS)[number]

export interface CommitReport {
  /** The commit's number, in event order. */
  readonly number: number
  readonly protocol: CommitProtocol
  /** Nodes whose stores have committed, have not committed, and did not answer. */
  readonly done: readonly string[]
  readonly undone: readonly string[]
  readonly unknown: readonly string[]
}

interface StartedCommit {
  readonly number: number
  readonly protocol: CommitProtocol
  readonly names: readonly string[]
}

/** How long a change waits for an unresponsive store, in ms. */
const TIMEOUT_MS = 10_000

export interface CommitReports {
  readonly commits: readonly CommitReport[]
}

export class LabCommits extends Player {
  override readonly order = 30
  readonly plays: Plays = {
    commit: ({ targets, options: { by = COMMIT_PROTOCOLS[0] } }) => this.begin(targets, by as CommitProtocol),
  }
  private outcomes: CommitReport[] = []
  private readonly commits: StartedCommit[] = []

  /** Starts a transaction from the first node that changes a key in the stores of all the named nodes. */
  private begin(names: readonly string[], protocol: CommitProtocol): void {
    const commit = { number: this.commits.length + 1, protocol, names }
    this.commits.push(commit)
    const label = `commit ${commit.number} by ${protocol}`
    const report = (result: string): void => {
      this.log(`${label}: ${result}`)
      markProgram(this.lab, names[0]!, `has the result of ${label}: ${result}`)
    }
    // Not awaited: the commit never finishes if its node dies.
    const running = this.run(commit)
    if (this.lab.names.includes(names[0]!)) this.waitFor(this.lab.node(names[0]!), running)
    running.then(
      () => report('done'),
      error => report((error as Error).message),
    )
  }

  private async run({ number, protocol, names }: StartedCommit): Promise<void> {
    const node = this.lab.node(names[0]!)
    const shares: Share[] = []
    for (const name of names) {
      const address = this.addressOf(name)
      const store = await connectStore(node, { address, timeoutMs: TIMEOUT_MS })
      const txn = store.begin()
      txn.put(keyOf(number), 'done')
      shares.push([store, txn])
    }
    const all = shares as [Share, Share, ...Share[]]
    try {
      await (protocol === 'two-phase' ? commitTogether(...all) : commitAmong(protocol, ...all))
    } finally {
      for (const [store] of shares) void Promise.resolve(store.close()).catch(() => {})
    }
  }

  /** Finds the outcome of each commit, by checking each node's own store. */
  override async collect(): Promise<void> {
    const reports: CommitReport[] = []
    for (const { names, ...commit } of this.commits) {
      const found = await Promise.all(names.map(name => this.hasKey(name, keyOf(commit.number))))
      const named = (wanted: boolean | null): string[] => names.filter((_, at) => found[at] === wanted)
      reports.push({ ...commit, done: named(true), undone: named(false), unknown: named(null) })
    }
    this.outcomes = reports
  }

  override summary(): ResultLine[] {
    return this.outcomes.map(commitLine)
  }

  override lines(): ResultLine[] {
    return this.summary()
  }

  override report(): CommitReports {
    return { commits: this.outcomes }
  }

  /**
   * @returns whether the key exists; null if the store does not answer (its node is dead, or the store awaits a commit
   * decision)
   */
  private async hasKey(name: string, key: string): Promise<boolean | null> {
    if (!this.lab.names.includes(name)) return null
    try {
      const address = this.addressOf(name)
      const store = await connectStore(this.lab.node(name), { address, timeoutMs: TIMEOUT_MS })
      const value = await store.get(key)
      await store.close()
      return value !== null
    } catch {
      return null
    }
  }
}

const keyOf = (number: number): string => `commit/${number}`

function commitLine({ number, protocol, done, undone, unknown }: CommitReport): ResultLine {
  const parts = [
    ...(done.length > 0 ? [`done on ${done.join(', ')}`] : []),
    ...(undone.length > 0 ? [`not on ${undone.join(', ')}`] : []),
    ...(unknown.length > 0 ? [`outcome unknown on ${unknown.join(', ')}`] : []),
  ]
  const isProblem = done.length > 0 && undone.length > 0
  const text = `commit ${number} by ${protocol}: ${parts.join('; ')}${isProblem ? ' (half done!)' : ''}`
  return { text, isProblem }
}
