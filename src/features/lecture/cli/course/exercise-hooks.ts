/** Node's module hooks for a student's file. */
import type { RegisterHooksOptions } from 'node:module'
import { fileURLToPath } from 'node:url'
import { readTextFile } from '../../../../stack/host/file/text-file.ts'
import { EXERCISE_QUERY } from './verdict.ts'

export const exerciseHooks: RegisterHooksOptions = {
  /** `putnext/…` is always this package, also if the student's folder has another: the checks use this one's classes. */
  resolve: (name, context, next) =>
    next(name, /^putnext(\/|$)/.test(name) ? { ...context, parentURL: import.meta.url } : context),

  /** Reads the exercise in any encoding that an editor saves. */
  load(url, context, next) {
    if (!url.endsWith(EXERCISE_QUERY)) return next(url, context)
    return { format: 'module', source: readTextFile(fileURLToPath(url)), shortCircuit: true }
  },
}
