/** Settings that cannot act. They are refused, except for a sweep's variable, where only the runs can tell. */
import type { Deviation } from './verdict.ts'

/** A setting that is valid, but does not act as it is written. @sealed */
export interface IgnoredSetting {
  /** The key or option, such as `nodes.a.congestion`. */
  readonly place: string
  /** Says how the setting was treated, such as `has no effect in mode sim`. */
  readonly text: string
  /** The file, line and column, such as `lab.yaml:4:22`. */
  readonly position?: string
  /** True if it matters only when events are played, as does a kernel host that a stack replaces. */
  readonly onlyInPlay?: boolean
}

export const ignoredSetting = ({ place, text }: IgnoredSetting): Omit<Deviation, 'lastMs'> => ({
  kind: 'skipped',
  place,
  count: 1,
  unit: 'setting',
  text: `not honoured: ${text}`,
  remedy: 'change or remove the setting',
})
