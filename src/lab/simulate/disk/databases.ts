/** The databases of `node:sqlite` at the end of their host. SQLite writes in C, where no mirror sees it. */
import type { DatabaseSync } from 'node:sqlite'
import { outsideIncarnations, type ProgramIncarnation } from '../incarnation.ts'

/** Values of `PRAGMA synchronous`. */
const OFF = 0
const NORMAL = 1

const owned = new WeakSet<DatabaseSync>()

/** The first incarnation that uses a database owns it. The locks and the open transaction of a host end with it. */
export function closeWithHost(incarnation: ProgramIncarnation, database: DatabaseSync): void {
  if (owned.has(database)) return
  owned.add(database)
  if (incarnation.node === null) return
  incarnation.onEnd(() => {
    noteUnsyncedCommits(incarnation, database, 'kill')
    if (database.isOpen) outsideIncarnations(() => database.close())
  })
}

/** Reports settings under which SQLite does not sync its commits. With `NORMAL`, a close syncs the write-ahead log. */
export function noteUnsyncedCommits(
  incarnation: ProgramIncarnation,
  database: DatabaseSync,
  end: 'close' | 'kill',
): void {
  const path = database.isOpen ? database.location() : null
  if (!path) return
  const pragma = (name: string): unknown =>
    outsideIncarnations(() => Object.values(database.prepare(`pragma ${name}`).get()!)[0])
  const note = (problem: string): void =>
    incarnation.owner.disks?.noteUntracked(
      incarnation.name,
      `SQLite ${problem}. Use PRAGMA synchronous = FULL`,
    )
  try {
    const level = Number(pragma('synchronous'))
    if (level === OFF || (level === NORMAL && end === 'kill' && pragma('journal_mode') === 'wal'))
      note(`does not sync the commits of ${path}, so a real one can lose them`)
  } catch (error) {
    // Another connection holds the lock, and is checked itself.
    if (!/locked/.test((error as Error).message)) note(`does not show the settings of ${path}`)
  }
}
