/** Names and files of a journal's folder. */
import { StackError } from '../../../stack/base/errors.ts'

const DIGITS = 16

export type JournalFileKind = 'log' | 'snapshot'

/**
 * Returns a name like `log-0000000000000001`, padded so that names sort in order.
 * @param number - the segment number, or a snapshot's last index
 */
export const fileName = (kind: JournalFileKind, number: number): string =>
  `${kind}-${String(number).padStart(DIGITS, '0')}`

export const isJournalFile = (name: string): boolean => /^(log|snapshot)-\d+$/.test(name)
/** Temporary name of a new log's first segment, until the damaged log has been set aside. */
export const RESET = 'log-anew'
/**
 * The mark file, which records where the log ended when it was last idle; and its temporary name alongside
 * {@link RESET}.
 */
export const MARK = 'mark'
export const MARK_RESET = 'mark-anew'
/** Suffix of damaged files that were set aside. */
export const DAMAGED = '.damaged'
/** A backup has a file of this name until all its keys are written. */
export const INCOMPLETE = 'incomplete'

/** @param names - the folder's files @throws StackError `ERR_DAMAGED` if it is a backup that was not finished */
export function refuseIncomplete(folder: string, names: readonly string[]): void {
  if (names.includes(INCOMPLETE))
    throw new StackError('ERR_DAMAGED', `${folder} is an incomplete backup: its "kv save" has not finished`, {
      hint: 'use an earlier backup, or save again',
    })
}

/** Numbers of the files of a kind, in order. */
export function fileNumbers(kind: JournalFileKind, names: readonly string[]): number[] {
  const pattern = new RegExp(`^${kind}-(\\d{${DIGITS}})$`)
  return names.flatMap(name => {
    const found = pattern.exec(name)
    return found === null ? [] : [Number(found[1])]
  })
}
