/** Refuses to open a replicated store's folder as an unreplicated store, and the reverse. */

import { StackError } from '../../../stack/base/errors.ts'
import type { Journal } from '../journal/journal.ts'
import { clusterIn } from './restored.ts'

/** A member's log must not be continued alone: it would diverge from the other members' logs. */
export async function refuseReplicated(journal: Journal, folder: string): Promise<never> {
  // A state machine's log has members too. This throws the error that names the machine.
  if (journal.snapshot === null) await clusterIn(journal)
  throw new StackError('ERR_CONFLICT', `the store in ${folder} is replicated`, {
    hint:
      'write "replicated: true" in services.store. To move its keys to an unreplicated store, back them up ' +
      'with "putnext kv save", start that store in a new directory, and run "putnext kv load"',
  })
}

/** A log with data but no members has no leader to commit it, and can neither begin a group nor join one. */
export function refuseUnreplicated(folder: string): never {
  throw new StackError(
    'ERR_CONFLICT',
    `${folder} holds an unreplicated store, which cannot be opened with "replicated: true"`,
    {
      hint:
        'its data is unchanged. To keep it, start the node without "replicated" and run "putnext kv save". ' +
        'Then start it with "replicated: true" and a new directory, and run "putnext cluster found" and ' +
        '"putnext kv load"',
    },
  )
}
