/** Notes the tables that a user's function touches, wherever in the state they stand, and how to undo its changes. */

export interface TouchedTable {
  /** Stores the rows that were handed out, and lets go of them. @throws TypeError if one is not a plain value */
  flush(): void
  /** Lets go of them without storing them. */
  discard(): void
}

export interface CreatedTable {
  /** Copies the rows as they are now. @returns a function that puts them back */
  keepRows(): () => void
}

const RUNNING = Symbol.for('putnext.table-transaction.1')

/** All copies of this package share it, since a machine may come from another copy than its member. */
export const running: { transaction: TableTransaction | null } = ((
  globalThis as { [RUNNING]?: { transaction: TableTransaction | null } }
)[RUNNING] ??= { transaction: null })

/** Copies of the package read these fields from each other: a changed one needs a new number in `RUNNING`. */
export class TableTransaction {
  readonly touched: TouchedTable[] = []
  /** They have no former rows. If the rest of the state is not undone, one may stay in the place of another. */
  readonly created: CreatedTable[] = []
  readonly undos: (() => void)[] = []

  get isEmpty(): boolean {
    return this.touched.length + this.created.length + this.undos.length === 0
  }

  /** Follow it with `commit` or `rollBack`. */
  run<Result>(work: () => Result): Result {
    running.transaction = this
    try {
      return work()
    } finally {
      running.transaction = null
    }
  }

  /** @throws TypeError if a row is not a plain value */
  commit(): void {
    for (const table of this.touched) table.flush()
    if (this.created.length > 0) this.created.length = 0
  }

  /** It may also follow `commit`, once all later transactions are rolled back. */
  rollBack(): void {
    const retained = this.created.splice(0).map(table => table.keepRows())
    for (const table of this.touched) table.discard()
    while (this.undos.length > 0) this.undos.pop()!()
    for (const putBack of retained) putBack()
  }
}

/** Runs `work`, and keeps what it did to tables unless it throws. */
export function withWriteTransaction<Result>(work: () => Result): Result {
  const transaction = new TableTransaction()
  try {
    const result = transaction.run(work)
    transaction.commit()
    return result
  } catch (error) {
    transaction.rollBack()
    throw error
  }
}

/** Runs `work`, and leaves all tables as they were. */
export function withReadTransaction<Result>(work: () => Result): Result {
  const transaction = new TableTransaction()
  try {
    return transaction.run(work)
  } finally {
    transaction.created.length = 0
    transaction.rollBack()
  }
}
