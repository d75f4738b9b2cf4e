/** The kinds of deviation that a user accepts. */
import { StackError } from '../../stack/base/errors.ts'
import type { DeviationKind } from '../../stack/base/verdict.ts'

/** The kinds that depend on the machine's load, and not on the experiment. */
export const LOAD_KINDS: readonly DeviationKind[] = ['late', 'overrun', 'cpu', 'network']

/**
 * Adds the kinds in `PUTNEXT_EXPECT` to those of a lab file.
 * @throws StackError `ERR_BAD_ARGUMENT`
 */
export function expectedKinds(ofLab: readonly DeviationKind[] = []): DeviationKind[] {
  const words = (process.env['PUTNEXT_EXPECT'] ?? '').split(/[\s,]+/).filter(Boolean) as DeviationKind[]
  const wrong = words.find(word => !LOAD_KINDS.includes(word))
  if (wrong === undefined) return [...ofLab, ...words]
  throw new StackError('ERR_BAD_ARGUMENT', `PUTNEXT_EXPECT cannot have "${wrong}"`, {
    hint: `write some of ${LOAD_KINDS.join(',')}; a lab file accepts the other kinds with "expect"`,
  })
}
