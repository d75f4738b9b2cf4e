/** The commands of this feature. Data only: it imports no command's code. */
import type { CommandSpec } from '../../../tools/cli/command.ts'
import { COURSE_COMMANDS } from './course/course-commands.ts'
import { ELECTION_COMMANDS } from './election/election-commands.ts'

export const COMMANDS: readonly CommandSpec[] = [...COURSE_COMMANDS, ...ELECTION_COMMANDS]
