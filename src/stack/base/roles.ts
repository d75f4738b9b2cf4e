/** The marks that gave each node its present roles, by part. A watcher begins with these. */
import type { Mark, MarkTarget } from './mark.ts'
import { sharedTable } from './shared-table.ts'

const roles = sharedTable<MarkTarget, Map<string, Mark>>('roleMarks')

export const roleMarks = (target: MarkTarget): ReadonlyMap<string, Mark> => roles.get(target) ?? new Map()

export function storeRoleMark(target: MarkTarget, mark: Mark & Required<Pick<Mark, 'role'>>): void {
  const [part, role] = mark.role
  if (role === null) roles.get(target)?.delete(part)
  else roles.getOrInsertComputed(target, () => new Map()).set(part, mark)
}
