/** Pairs the places of two profiles, although files have other names and lines have moved. */
import type { CopyProfile, ProfiledPlace } from '../../copies/profile.ts'

/** Share of the payload below which a change is left out. */
const CHANGE_MIN = 0.02
/** Bytes by which two counts of one program may differ, even if it copies next to nothing. */
export const NOISE_BYTES = 500_000
/** Places with nothing in common but their call are the same if their amounts differ by less than this share. */
const SIMILAR_SHARE = 0.1

export interface ChangedPlace {
  /** Null if only the other program copies here. */
  readonly before: ProfiledPlace | null
  readonly after: ProfiledPlace | null
}

/** @returns the text of a line of a file; empty if it cannot be read */
export type SourceLine = (file: string, line: number) => string

/** Copies per byte, or bytes if a profile has no payload. */
export const amountIn =
  (before: CopyProfile, after: CopyProfile) =>
  (place: Pick<ProfiledPlace, 'bytes' | 'perByte'> | null): number =>
    (before.payload === null || after.payload === null ? place?.bytes : place?.perByte) ?? 0

/** @returns the largest change first */
export function changedPlaces(before: CopyProfile, after: CopyProfile, sourceOf: SourceLine): ChangedPlace[] {
  const amount = amountIn(before, after)
  const isPerByte = before.payload !== null && after.payload !== null
  const least = isPerByte ? CHANGE_MIN : Math.max(NOISE_BYTES, CHANGE_MIN * before.copiedBytes)
  const code = (file: string | null, line: number | null): string =>
    file === null || line === null ? '' : sourceOf(file, line).trim() || `${file}:${line}`
  const codeOf = ({ file, line, calledFrom = '' }: ProfiledPlace): string => {
    const [, caller, callerLine] = /^(.*):(\d+)$/.exec(calledFrom) ?? []
    return `${code(file, line)}\n${code(caller ?? null, Number(callerLine))}`
  }
  const distance = (one: ProfiledPlace | null, other: ProfiledPlace | null): number =>
    Math.abs(amount(one) - amount(other))
  const isSimilar = (one: ProfiledPlace, other: ProfiledPlace): boolean =>
    distance(one, other) <= SIMILAR_SHARE * amount(one)
  const hasSameCode = (one: ProfiledPlace, other: ProfiledPlace): boolean => codeOf(one) === codeOf(other)
  // The surest signs come first.
  const signs: (typeof isSimilar)[] = [
    (one, other) => hasSameCode(one, other) && one.line === other.line && isSimilar(one, other),
    (one, other) => hasSameCode(one, other) && isSimilar(one, other),
    hasSameCode,
    (one, other) => one.file === other.file && one.line === other.line && isSimilar(one, other),
    isSimilar,
  ]

  // Leaving out the many tiny places bounds the search.
  const significant = ({ places }: CopyProfile): Set<ProfiledPlace> =>
    new Set(places.filter(place => amount(place) >= least / 10))
  const [olds, update] = [significant(before), significant(after)]
  const pairs: ChangedPlace[] = []
  for (const isSame of signs)
    for (const old of olds) {
      const found = [...update].find(
        one => one.kind === old.kind && one.name === old.name && isSame(old, one),
      )
      if (found === undefined) continue
      pairs.push({ before: old, after: found })
      olds.delete(old)
      update.delete(found)
    }
  const change = (pair: ChangedPlace): number => distance(pair.before, pair.after)
  return [
    ...pairs,
    ...[...olds].map(place => ({ before: place, after: null })),
    ...[...update].map(place => ({ before: null, after: place })),
  ]
    .filter(pair => change(pair) >= least)
    .sort((one, other) => change(other) - change(one))
}
