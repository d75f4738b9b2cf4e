import type { EventView } from '../timeline/api-types.ts'

/** The problems that no later finding of their key has ended, as a ping that is answered again does. */
export const standingProblems = (findings: readonly EventView[]): EventView[] =>
  findings.filter(
    ({ id, key, isProblem }) =>
      isProblem &&
      (key === undefined || !findings.some(one => one.key === key && one.id > id && !one.isProblem)),
  )
