/** Finds link settings in a lab file that are numbers without a unit. They work, but are easy to misread. */
import { withUnits } from '../../stack/module/impair/impair-options.ts'
import type { Complaint, LabKeyPath } from './complaints.ts'

/** @param value - the file's content or a part of it; impairment settings are always under the key `impair` */
export function unitlessNumbers(value: unknown, path: LabKeyPath = []): Complaint[] {
  if (typeof value !== 'object' || value === null) return []
  const entries = Array.isArray(value) ? [...value.entries()] : Object.entries(value)
  const isImpaired = path.includes('impair') && !Array.isArray(value)
  const meant = isImpaired ? withUnits(value as Record<string, unknown>) : {}
  return entries.flatMap(([key, inner]) => {
    const place = [...path, key]
    if (typeof inner !== 'number' || !isImpaired || meant[key] === inner) return unitlessNumbers(inner, place)
    return [{ path: place, message: `${inner} is ${meant[key]}; write ${meant[key]}` }]
  })
}
