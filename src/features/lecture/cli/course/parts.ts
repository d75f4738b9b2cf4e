import { join } from 'node:path'
import { StackError } from '../../../../stack/base/errors.ts'
import { suggestion } from '../../../../stack/base/text/did-you-mean.ts'
import { PACKAGE_ROOT } from '../../../../stack/host/package-path.ts'

/** The parts of the course, in their order. Each is a folder of docs/course with a `README.md`. */
export const PARTS = [
  'stacks',
  'streams',
  'copies',
  'fallacies',
  'rpc',
  'leases',
  'transactions',
  'elections',
  'split-brain',
  'farms',
  'mapreduce',
  'conversations',
  'certificates',
  'signed-modules',
  'management',
] as const

export type PartName = (typeof PARTS)[number]

/**
 * @param word - a part's name, its number, or the beginning of one name
 * @throws StackError `ERR_BAD_ARGUMENT`
 */
export function findPart(word: string): PartName {
  const wanted = word.toLowerCase().replace(/\.mjs$/, '')
  const found = /^\d+$/.test(wanted)
    ? PARTS.filter((_, index) => index + 1 === Number(wanted))
    : PARTS.filter(name => name.startsWith(wanted))
  if (found.length === 1) return found[0]!
  const problem =
    found.length === 0
      ? `the course has no part "${word}"${suggestion(wanted, PARTS)}`
      : `"${word}" could be ${found.join(' or ')}`
  throw new StackError('ERR_BAD_ARGUMENT', problem, {
    hint: `"putnext course list" shows the ${PARTS.length} parts`,
  })
}

/** The path of a file in a part's folder. */
export function partFile(part: PartName, name: string): string {
  return join(PACKAGE_ROOT, 'docs', 'course', part, name)
}
