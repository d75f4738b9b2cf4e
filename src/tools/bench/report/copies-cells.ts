/** Table cells with one median of an arm of `bench copies`. */
import type { CopiesArm, CopiesFigure, CopiesResult } from '../copies/copies-result.ts'
import { isUserArm } from '../copies/copies-steps.ts'
import { digits } from './numbers.ts'
import { type Cell, NOT_APPLICABLE } from './tables.ts'

type MeasuredArm = Pick<CopiesArm, 'id' | 'figures'>
type NumberCell = Exclude<Cell, string>

export const perByteText = (copies: number): string => copies.toFixed(2).replace('.00', '')

export function medianCell({ figures }: MeasuredArm, name: CopiesFigure): NumberCell {
  if (!(name in figures)) return { value: NOT_APPLICABLE, range: '' }
  const value = figures[name]?.median ?? Number.NaN
  return { value: name.startsWith('copied') && value >= 0 ? perByteText(value) : digits(value), range: '' }
}

/** Whether an arm's copies are known. For the user's code, that takes the profiler. */
export const isCounted = ({ counted = [] }: CopiesResult, id: string): boolean =>
  !isUserArm(id) || counted.some(({ arm }) => arm === id)

/** What the user's arm uses whose copies the profiler cannot see. */
export const gapsOf = ({ counted = [] }: CopiesResult, id: string): string[] =>
  isUserArm(id) ? [...new Set(counted.flatMap(({ arm, gaps = [] }) => (arm === id ? gaps : [])))] : []

/** The copies in user space. For the user's code, that is only a lower bound without the profiler, or with a gap in its count. */
export function copiesCell(result: CopiesResult, arm: MeasuredArm): NumberCell {
  const cell = medianCell(arm, 'copiedUser')
  if (gapsOf(result, arm.id).length > 0) return { value: `≥ ${cell.value}`, range: '' }
  if (isCounted(result, arm.id)) return cell
  return { value: Number(cell.value) > 0 ? `≥ ${cell.value}` : 'unknown', range: '' }
}
