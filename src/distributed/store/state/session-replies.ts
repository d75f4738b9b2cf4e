/** The replies that a store keeps for one client, in the order in which it gave them. */
import type { TxnDone, TxnResult } from '../protocol/store-types.ts'

/** Changes with consecutive numbers and revisions, and the same result. A batch of puts needs only one run. */
interface Run {
  number: number
  revision: number
  count: number
  readonly result: TxnResult
}

const doneAt = ({ revision, result }: Run, at: number): TxnDone => ({
  revision: BigInt(revision + at),
  result,
})

export class SessionReplies {
  size = 0
  private readonly runs: Run[] = []
  /** No change with a higher number has a reply. */
  private highest = -1

  /** Only a change that is late or sent again needs a search. */
  get(number: number): TxnDone | null {
    if (number > this.highest) return null
    const run = this.runs.findLast(one => number >= one.number && number < one.number + one.count)
    return run === undefined ? null : doneAt(run, number - run.number)
  }

  /** @param number - of a change that has no reply yet */
  add(number: number, revision: number, result: TxnResult): void {
    const last = this.runs.at(-1)
    if (
      last?.result === result &&
      number === last.number + last.count &&
      revision === last.revision + last.count
    )
      last.count++
    else this.runs.push({ number, revision, count: 1, result })
    this.highest = Math.max(this.highest, number)
    this.size++
  }

  /** Stops at the first reply that is still needed, since the replies are almost in numeric order. */
  dropBelow(number: number): void {
    const { runs } = this
    while (runs.length > 0 && runs[0]!.number < number) {
      const run = runs[0]!
      const count = Math.min(run.count, number - run.number)
      this.size -= count
      run.number += count
      run.revision += count
      run.count -= count
      if (run.count === 0) runs.shift()
    }
  }

  *all(): Generator<{ readonly number: number; readonly done: TxnDone }> {
    for (const run of this.runs)
      for (let at = 0; at < run.count; at++) yield { number: run.number + at, done: doneAt(run, at) }
  }
}
