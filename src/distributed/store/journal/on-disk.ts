/** The files of a journal, for tools that read, copy or damage them while no store runs. */
export { takeWhole } from './anew.ts'
export { fileName, INCOMPLETE, isOfJournal, MARK, refuseIncomplete } from './files.ts'
export { readHeader } from './header.ts'
export { markIn } from './mark.ts'
export { recover, recoveredEntries } from './recover.ts'
export { scanRecords } from './scan.ts'
export { readSnapshot } from './snapshot.ts'
