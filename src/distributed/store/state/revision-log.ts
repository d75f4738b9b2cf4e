/** Which versions each revision made, since the last compaction. */
import type { VersionPosition } from './versions.ts'

/** The versions of one revision. Usually a single one, since most revisions change one key. */
export type VersionPositions = VersionPosition | VersionPosition[]

/** Revisions that follow each other without a gap. */
interface Run {
  first: number
  readonly revisions: VersionPositions[]
}

/** Placeholder for a revision of which nothing is loaded yet. */
const NONE: VersionPosition[] = []

export class RevisionLog {
  /**
   * Runs of revisions, oldest first. There are several only after a revision jump, until the earlier ones are
   * compacted.
   */
  private readonly runs: Run[] = [{ first: 2, revisions: [] }]

  /** Adds the next revision. */
  push(positions: VersionPositions = NONE): void {
    this.runs.at(-1)!.revisions.push(positions)
  }

  /** Sets the number of the next revision to be added. */
  continueAt(first: number): void {
    this.runs.push({ first, revisions: [] })
  }

  private runOf(revision: number): Run {
    const { runs } = this
    let at = runs.length - 1
    while (at > 0 && runs[at]!.first > revision) at--
    return runs[at]!
  }

  /** @returns an empty list for an unknown revision */
  at(revision: number): readonly VersionPosition[] {
    const { first, revisions } = this.runOf(revision)
    const positions = revisions[revision - first] ?? NONE
    return typeof positions === 'number' ? [positions] : positions
  }

  hasSeveral(revision: number): boolean {
    const { first, revisions } = this.runOf(revision)
    return typeof revisions[revision - first] === 'object'
  }

  /** Does nothing for a revision that is not known. */
  set(revision: number, positions: VersionPositions): void {
    const { first, revisions } = this.runOf(revision)
    if (revisions[revision - first] !== undefined) revisions[revision - first] = positions
  }

  /** Adds a version loaded from a snapshot to the list of its revision. */
  add(revision: number, position: VersionPosition): void {
    const { first, revisions } = this.runOf(revision)
    const positions = revisions[revision - first]
    if (positions === NONE) revisions[revision - first] = position
    else if (typeof positions === 'number') revisions[revision - first] = [positions, position]
    else positions?.push(position)
  }

  /** Updates a version's location after it was moved. */
  move(revision: number, from: VersionPosition, to: VersionPosition): void {
    const { first, revisions } = this.runOf(revision)
    const positions = revisions[revision - first]
    if (typeof positions === 'number') revisions[revision - first] = to
    else if (positions !== undefined) positions[positions.indexOf(from)] = to
  }

  /** Removes the revisions before `revision`. @returns their versions, oldest first */
  *removeBefore(revision: number): Generator<VersionPosition> {
    const removed = this.runs.map(run => {
      const revisions = run.revisions.splice(0, Math.max(0, revision - run.first))
      run.first += revisions.length
      return revisions
    })
    while (this.runs.length > 1 && this.runs[0]!.revisions.length === 0) this.runs.shift()
    for (const revisions of removed)
      for (const positions of revisions)
        if (typeof positions === 'number') yield positions
        else yield* positions
  }
}
