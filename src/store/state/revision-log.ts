/** Which versions each revision made, since the last compaction. */
import type { VersionPosition } from './versions.ts'

/** Most revisions change one key. */
export type VersionPositions = VersionPosition | VersionPosition[]

/** Revisions that follow each other without a gap. */
interface Run {
  first: number
  readonly revisions: VersionPositions[]
}

/** Placeholder for a revision of which nothing is loaded yet. */
const NONE: VersionPosition[] = []

export class RevisionLog {
  /** Oldest first. There are several only from a jump of the revision until what was before it is forgotten. */
  private readonly runs: Run[] = [{ first: 2, revisions: [] }]

  /** Adds the next revision. */
  push(places: VersionPositions = NONE): void {
    this.runs.at(-1)!.revisions.push(places)
  }

  /** The next revision that is added has this number. */
  continueAt(first: number): void {
    this.runs.push({ first, revisions: [] })
  }

  private runOf(revision: number): Run {
    const { runs } = this
    let at = runs.length - 1
    while (at > 0 && runs[at]!.first > revision) at--
    return runs[at]!
  }

  /** @returns none for a revision that is not known */
  at(revision: number): readonly VersionPosition[] {
    const { first, revisions } = this.runOf(revision)
    const places = revisions[revision - first] ?? NONE
    return typeof places === 'number' ? [places] : places
  }

  /** Does nothing for a revision that is not known. */
  set(revision: number, places: VersionPositions): void {
    const { first, revisions } = this.runOf(revision)
    if (revisions[revision - first] !== undefined) revisions[revision - first] = places
  }

  /** Adds a version that was loaded to its revision. */
  add(revision: number, place: VersionPosition): void {
    const { first, revisions } = this.runOf(revision)
    const places = revisions[revision - first]
    if (places === NONE) revisions[revision - first] = place
    else if (typeof places === 'number') revisions[revision - first] = [places, place]
    else places?.push(place)
  }

  /** A version is somewhere else now. */
  move(revision: number, from: VersionPosition, to: VersionPosition): void {
    const { first, revisions } = this.runOf(revision)
    const places = revisions[revision - first]
    if (typeof places === 'number') revisions[revision - first] = to
    else if (places !== undefined) places[places.indexOf(from)] = to
  }

  /** Removes the revisions before one. @returns their versions, the oldest first */
  *removeBefore(revision: number): Generator<VersionPosition> {
    const removed = this.runs.map(run => {
      const revisions = run.revisions.splice(0, Math.max(0, revision - run.first))
      run.first += revisions.length
      return revisions
    })
    while (this.runs.length > 1 && this.runs[0]!.revisions.length === 0) this.runs.shift()
    for (const revisions of removed)
      for (const places of revisions)
        if (typeof places === 'number') yield places
        else yield* places
  }
}
