/**
 * A condition that may be found when a journal is opened. Its ID appears in events, tests and
 * docs/internals/distributed.md#what-a-journal-finds-after-a-crash.
 * @sealed
 */
export interface RecoveryCase {
  readonly found: string
  /** Whether the journal goes on, or stays closed and untouched until an operator inspects it. */
  readonly outcome: 'goes on' | 'stops'
  readonly done: string
}

/** The conditions that a journal can find on disk when it opens, each with the action that recovery takes. */
export const RECOVERY_CASES = {
  J1: { found: 'an empty folder', outcome: 'goes on', done: 'a new journal begins, if the caller allows it' },
  J2: { found: 'a journal that was closed cleanly', outcome: 'goes on', done: 'no recovery is needed' },
  J3: {
    found: 'the end of the last flush that was completed',
    outcome: 'goes on',
    done: 'that flush is written again, in case its sync had failed',
  },
  J4: {
    found: 'a flush that was not completed',
    outcome: 'goes on',
    done: 'the incomplete part is truncated, since it was never reported as durable',
  },
  J5: {
    found: 'a corrupt record that is followed by later flushes',
    outcome: 'stops',
    done: 'durable data is damaged',
  },
  J6: { found: 'a segment that has lost its beginning', outcome: 'stops', done: 'durable data is damaged' },
  J7: {
    found: 'a missing segment, or a missing end of a segment, in the middle of the log',
    outcome: 'stops',
    done: 'durable data is lost',
  },
  J8: { found: 'files of another journal or owner', outcome: 'stops', done: 'the folder is not ours' },
  J9: {
    found: 'a snapshot or segment that was not completed',
    outcome: 'goes on',
    done: 'the temporary file is removed',
  },
  J10: { found: 'a corrupt snapshot', outcome: 'stops', done: 'durable data is damaged' },
  J11: {
    found: 'no snapshot for entries that were removed from the log',
    outcome: 'stops',
    done: 'durable data is lost',
  },
  J12: {
    found: 'segments or snapshots older than the last snapshot',
    outcome: 'goes on',
    done: 'the old files are removed',
  },
  J13: {
    found: 'a snapshot that another member sent, newer than the log',
    outcome: 'goes on',
    done: 'the log restarts after the snapshot',
  },
  J14: { found: 'a format of a later version', outcome: 'stops', done: 'an older program does not guess' },
  J15: {
    found: 'a log that is shorter than when it was last idle',
    outcome: 'stops',
    done: 'durable data is damaged',
  },
} as const satisfies Readonly<Record<string, RecoveryCase>>

/** The identifier of a case in {@link RECOVERY_CASES}, such as `J1`. */
export type RecoveryId = keyof typeof RECOVERY_CASES

/** One condition found when opening a journal. */
export interface Finding {
  readonly id: RecoveryId
  readonly text: string
}
