/**
 * A condition that may be found when a journal is opened. Its ID appears in events, tests and
 * docs/internals/distributed.md#what-a-journal-finds-after-a-crash.
 * @sealed
 */
export interface RecoveryCase {
  readonly condition: string
  /** Whether the journal goes on, or stays closed and untouched until an operator inspects it. */
  readonly outcome: 'goes on' | 'stops'
  readonly action: string
}

/** The conditions that a journal can find on disk when it opens, each with the action that recovery takes. */
export const RECOVERY_CASES = {
  J1: {
    condition: 'an empty folder',
    outcome: 'goes on',
    action: 'a new journal begins, if the caller allows it',
  },
  J2: { condition: 'a journal that was closed cleanly', outcome: 'goes on', action: 'no recovery is needed' },
  J3: {
    condition: 'the end of the last flush that was completed',
    outcome: 'goes on',
    action: 'that flush is written again, in case its sync had failed',
  },
  J4: {
    condition: 'a flush that was not completed',
    outcome: 'goes on',
    action: 'the incomplete part is truncated, since it was never reported as durable',
  },
  J5: {
    condition: 'a corrupt record that is followed by later flushes',
    outcome: 'stops',
    action: 'durable data is damaged',
  },
  J6: {
    condition: 'a segment that has lost its beginning',
    outcome: 'stops',
    action: 'durable data is damaged',
  },
  J7: {
    condition: 'a missing segment, or a missing end of a segment, in the middle of the log',
    outcome: 'stops',
    action: 'durable data is lost',
  },
  J8: { condition: 'files of another journal or owner', outcome: 'stops', action: 'the folder is not ours' },
  J9: {
    condition: 'a snapshot or segment that was not completed',
    outcome: 'goes on',
    action: 'the temporary file is removed',
  },
  J10: { condition: 'a corrupt snapshot', outcome: 'stops', action: 'durable data is damaged' },
  J11: {
    condition: 'no snapshot for entries that were removed from the log',
    outcome: 'stops',
    action: 'durable data is lost',
  },
  J12: {
    condition: 'segments or snapshots older than the last snapshot',
    outcome: 'goes on',
    action: 'the old files are removed',
  },
  J13: {
    condition: 'a snapshot that another member sent, newer than the log',
    outcome: 'goes on',
    action: 'the log restarts after the snapshot',
  },
  J14: {
    condition: 'a format of a later version',
    outcome: 'stops',
    action: 'an older program does not guess',
  },
  J15: {
    condition: 'a log that is shorter than when it was last idle',
    outcome: 'stops',
    action: 'durable data is damaged',
  },
} as const satisfies Readonly<Record<string, RecoveryCase>>

/** The identifier of a case in {@link RECOVERY_CASES}, such as `J1`. */
export type RecoveryId = keyof typeof RECOVERY_CASES

/** One condition found when opening a journal. */
export interface Finding {
  readonly id: RecoveryId
  readonly text: string
}
