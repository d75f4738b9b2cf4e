/** Transactions across the stores of a simulated lab, and their outcome on each node. */

import { cidrAddress } from '../../../lab/file/addressing.ts'
import { nodeOf } from '../../../lab/file/topology.ts'
import type { InprocLab } from '../../../lab/inproc/inproc-lab.ts'
import { markProgram } from '../../../lab/sim/lab-programs.ts'
import { connectStore } from '../../store/client/remote.ts'
import { commitAmong, commitTogether, type Share } from '../../store/commit/together.ts'

export type CommitProtocol = 'two-phase' | 'e3pc' | 'three-phase'

export interface CommitReport {
  /** The commit's number, in event order. */
  readonly number: number
  readonly protocol: CommitProtocol
  /** Nodes whose stores have committed, have not committed, and did not answer. */
  readonly done: readonly string[]
  readonly undone: readonly string[]
  readonly unknown: readonly string[]
}

interface Begun {
  readonly number: number
  readonly protocol: CommitProtocol
  readonly names: readonly string[]
}

/** How long a change waits for an unresponsive store, in ms. */
const TIMEOUT_MS = 10_000

export class LabCommits {
  private readonly lab: InprocLab
  private readonly say: (text: string) => void
  private readonly begun: Begun[] = []

  constructor(lab: InprocLab, say: (text: string) => void) {
    this.lab = lab
    this.say = say
  }

  /** Starts a transaction from the first node that changes a key in the stores of all the named nodes. */
  begin(names: readonly string[], protocol: CommitProtocol): void {
    const commit = { number: this.begun.length + 1, protocol, names }
    this.begun.push(commit)
    const what = `commit ${commit.number} by ${protocol}`
    const report = (result: string): void => {
      this.say(`${what}: ${result}`)
      markProgram(this.lab, names[0]!, `has the result of ${what}: ${result}`)
    }
    // Not awaited: the commit never finishes if its node dies.
    this.run(commit).then(
      () => report('done'),
      error => report((error as Error).message),
    )
  }

  private async run({ number, protocol, names }: Begun): Promise<void> {
    const node = this.lab.node(names[0]!)
    const shares: Share[] = []
    for (const name of names) {
      const address = cidrAddress(nodeOf(this.lab.topology, name).addresses[0]!)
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

  /** Reports the outcome of each commit, by checking each node's own store. */
  async reports(): Promise<CommitReport[]> {
    const reports: CommitReport[] = []
    for (const { names, ...commit } of this.begun) {
      const found = await Promise.all(names.map(name => this.look(name, keyOf(commit.number))))
      const named = (wanted: boolean | null): string[] => names.filter((_, at) => found[at] === wanted)
      reports.push({ ...commit, done: named(true), undone: named(false), unknown: named(null) })
    }
    return reports
  }

  /**
   * @returns whether the key exists; null if the store does not answer (its node is dead, or the store awaits a commit
   * decision)
   */
  private async look(name: string, key: string): Promise<boolean | null> {
    if (!this.lab.names.includes(name)) return null
    try {
      const address = cidrAddress(nodeOf(this.lab.topology, name).addresses[0]!)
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
