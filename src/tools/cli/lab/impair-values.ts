/** The fixed values of impairments, for completion. */
import type { Completable } from '../command.ts'

export const PRESET_VALUES: Completable = {
  values: async () =>
    Object.keys((await import('../../../stack/module/impair/impair-presets.ts')).IMPAIR_PRESETS),
}

/** By the name of the flag of `lab fault`. */
export const IMPAIR_VALUES: Readonly<Record<string, Completable>> = {
  from: { related: async line => (await import('./fault-targets.ts')).faultSenders(line) },
  preset: PRESET_VALUES,
  queue: {
    values: async () => (await import('../../../stack/module/impair/impair-options.ts')).BUILTIN_QUEUES,
  },
}
