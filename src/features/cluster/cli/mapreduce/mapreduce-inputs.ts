/** The notes that `putnext mapreduce` prints last, about inputs that it skipped or that may surprise the user. */

import { counted } from '../../../../stack/base/text/quantities.ts'
import { kindOf, type LeftOut } from '../../service/mapreduce/job/inputs.ts'
import type { InputFile } from '../../service/mapreduce/job/splits.ts'

const PATHS_SHOWN = 3

export function inputWarnings(files: readonly InputFile[], leftOut: readonly LeftOut[]): string[] {
  const skippedFor = (reason: LeftOut['reason']): LeftOut[] => leftOut.filter(one => one.reason === reason)
  const kinds = files.map(kindOf)
  const ofKind = (kind: (typeof kinds)[number]): InputFile[] => files.filter((_, at) => kinds[at] === kind)
  return [
    ...line(skippedFor('folder'), n => `left out ${counted(n, 'subfolder')}`, '--recursive reads subfolders'),
    ...line(
      skippedFor('name'),
      n => `left out ${counted(n, 'name')} beginning with _ or .`,
      'name each with --input',
    ),
    ...line(
      skippedFor('special'),
      n => `left out ${counted(n, 'special file')}`,
      'pipes, broken links and names that are not UTF-8 are not read',
    ),
    ...line(
      ofKind('not-utf-8'),
      n => `not UTF-8 in ${counted(n, 'file')}`,
      'such bytes are kept as they are; "iconv -f cp1252 -t utf-8" converts files from Windows',
    ),
    ...line(
      ofKind('binary'),
      n => `no lines of text in ${counted(n, 'file')}`,
      'unpack archives other than .gz, and save spreadsheets as CSV in UTF-8',
    ),
  ]
}

function line(
  entries: readonly { path: string }[],
  describe: (count: number) => string,
  advice: string,
): string[] {
  if (entries.length === 0) return []
  const paths = entries.slice(0, PATHS_SHOWN).map(({ path }) => path)
  return [
    `${describe(entries.length)}: ${paths.join(', ')}${entries.length > PATHS_SHOWN ? ', ...' : ''} (${advice})`,
  ]
}
