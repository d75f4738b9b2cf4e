/** Declarations of the course's commands; see {@link CommandSpec}. */
import type { ArgumentSpec, CommandSpec, OptionSpec } from '../../../../tools/cli/command.ts'
import { PAGE_OPTIONS } from '../../../../tools/cli/view/page-options.ts'

const PART: ArgumentSpec = {
  name: 'PART',
  summary: 'name or number of a part of the course; a prefix of the name is enough',
  values: async () => (await import('./parts.ts')).PARTS,
}
const FOLDER: OptionSpec = {
  type: 'string',
  value: 'DIR',
  summary: 'directory that holds your exercises',
  fallback:
    './putnext-course. If you are already in a directory named putnext-course, that directory is used',
}

const list: CommandSpec = {
  name: 'course list',
  groupSummary: 'Take a hands-on course on networks and distributed systems.',
  summary: 'list the parts of the course and your progress',
  description:
    'Each part has the status "not begun", "begun", "passed" or "changed since". The last status ' +
    'means that you edited your solution after it passed.',
  options: { folder: FOLDER },
  examples: [{ command: 'course list', text: 'List all parts of the course' }],
  load: async () => (await import('./course-list.ts')).courseList,
}

const start: CommandSpec = {
  name: 'course start',
  summary: "start a part's exercise, and open its lab in the browser",
  description:
    'Copies the exercise into your course directory (--folder), unless the exercise is already ' +
    'there. The command then runs the lab, and shows the lab and the lesson in the web UI until you ' +
    'press Ctrl-C. It needs no root.\n\n' +
    'With --present, the exercise is not copied.',
  arguments: [PART],
  options: {
    folder: FOLDER,
    lab: {
      type: 'string',
      value: 'NAME',
      summary: 'lab to run, if the part has several labs',
      fallback: "the part's first lab",
    },
    mine: {
      type: 'flag',
      summary: 'run your exercise file in the lab in place of the solution, and restart the lab at each save',
    },
    'no-view': { type: 'flag', summary: 'only copy the exercise, without running the lab' },
    ...PAGE_OPTIONS,
  },
  examples: [
    { command: 'course start 1', text: 'Start the first part of the course' },
    { command: 'course start streams --mine', text: 'Watch your own code run in the lab' },
    {
      command: 'course start fallacies --lab latency --present',
      text: 'Present the lab about latency to a class',
    },
  ],
  streams: true,
  runsUntilStopped: true,
  load: async () => (await import('./course-start.ts')).courseStart,
}

const check: CommandSpec = {
  name: 'course check',
  summary: 'check your solution to an exercise',
  description:
    "Runs your solution in a separate process, with your user's permissions. The exit code is 3 if a " +
    'check fails.',
  arguments: [
    { ...PART, summary: `${PART.summary} (default: every part that you have begun)`, optional: true },
  ],
  options: {
    folder: FOLDER,
    timeout: {
      type: 'duration',
      value: 'TIME',
      min: 100,
      max: 3_600_000,
      summary: 'maximum time for each check',
      fallback: '20s',
    },
  },
  examples: [
    { command: 'course check streams', text: 'Check your solution for the part named streams' },
    { command: 'course check', text: 'Check every exercise that you have begun' },
  ],
  load: async () => (await import('./course-check.ts')).courseCheck,
}

export const COURSE_COMMANDS: readonly CommandSpec[] = [list, start, check]
