/** Settings that a run ignores or replaces, as a part of its verdict. */
import type { Deviation } from './verdict.ts'

/** A setting that is valid, but does not act as it is written. @sealed */
export interface IgnoredSetting {
  /** The key or option, such as `nodes.a.congestion`. */
  readonly place: string
  /** Says how the setting was treated, such as `has no effect in mode sim`. */
  readonly text: string
}

const UNIT = 'setting'

export const ignoredSetting = ({ place, text }: IgnoredSetting): Omit<Deviation, 'lastMs'> => ({
  kind: 'skipped',
  place,
  count: 1,
  unit: UNIT,
  text: `not honoured: ${text}`,
  remedy: 'change or remove the setting',
})

export const isIgnoredSetting = ({ kind, unit }: Deviation): boolean => kind === 'skipped' && unit === UNIT
