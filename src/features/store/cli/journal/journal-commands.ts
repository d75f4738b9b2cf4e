/** Declarations of the commands for journals on disk; see {@link CommandSpec}. */
import type { ArgumentSpec, CommandSpec } from '../../../../tools/cli/command.ts'

const FOLDER: ArgumentSpec = {
  name: 'FOLDER',
  summary: 'data directory of a key-value store, or the directory of a journal (a write-ahead log)',
}

const verify: CommandSpec = {
  name: 'journal verify',
  groupSummary: 'Inspect the write-ahead log and snapshots of a store.',
  summary: 'verify the log and the snapshots of a store',
  description:
    'Reads the snapshot and every log record, and reports the state that the store would have when ' +
    'opened. The command changes nothing. The exit code is 3 if data is damaged or missing, for ' +
    'example in an unfinished backup.\n\n' +
    'If a running program is using the directory, the last records may appear incomplete.',
  arguments: [FOLDER],
  examples: [{ command: 'journal verify data/n1', text: 'Check a copy of a store before you restore it' }],
  load: async () => (await import('./journal.ts')).journalVerify,
}

const inspect: CommandSpec = {
  name: 'journal inspect',
  summary: "show the entries of a store's log",
  arguments: [FOLDER],
  options: {
    from: {
      type: 'integer',
      value: 'N',
      summary: 'index of the first entry to show',
      min: 1,
      fallback: 'show the last 20 entries',
    },
    count: {
      type: 'integer',
      value: 'N',
      summary: 'number of entries to show',
      min: 1,
      max: 1_000_000,
      fallback: '20',
    },
  },
  examples: [{ command: 'journal inspect data/n1 --from 1', text: 'Show the first entries of the log' }],
  streams: true,
  load: async () => (await import('./journal.ts')).journalInspect,
}

export const JOURNAL_COMMANDS: readonly CommandSpec[] = [verify, inspect]
