/** Numbers without a unit that a lab file gives to links: they work, but few readers know what they mean. */
import { withUnits } from '../module/impair/impair-options.ts'
import type { Complaint, LabKeyPath } from './complaints.ts'

/** @param value - of the file, or a part of it: wherever something is impaired, its settings stand under this key */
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
