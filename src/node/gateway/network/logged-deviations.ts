import type { Deviation } from '../../../stack/base/verdict.ts'

/** True for the deviations that a guest's node reports when they happen, and that need no warning at the end. */
export const isLogged = ({ kind, place, unit }: Deviation): boolean =>
  kind === 'code' || (kind === 'skipped' && (place === 'gateway' || place === 'capture' || unit === 'event'))
