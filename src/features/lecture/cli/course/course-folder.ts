/** The option `--folder` of the course's commands. */
import { basename } from 'node:path'
import type { Arguments } from '../../../../tools/cli/arguments.ts'
import { StudentFolder } from './student-folder.ts'

const FOLDER = 'putnext-course'

/** A student who went into the folder to edit a file means that folder, and not a new one inside it. */
export function folderOf(args: Arguments): StudentFolder {
  return new StudentFolder(args.string('folder') || (basename(process.cwd()) === FOLDER ? '.' : FOLDER))
}

/** A command line to suggest, for the same folder. */
export function courseLine(args: Arguments, words: string): string {
  const folder = args.string('folder')
  if (!folder) return `putnext course ${words}`
  return `putnext course ${words} --folder ${/^[\w./:-]+$/.test(folder) ? folder : `"${folder.replace(/["$`]/g, '\\$&')}"`}`
}
