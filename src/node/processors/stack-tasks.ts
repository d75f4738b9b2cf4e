/** The tasks by which the first processor starts the others, gives them links and tables, and ends them. */
import type { SerializedError } from '../../stack/base/serialized-error.ts'
import type { MailMemory } from '../../stack/inet/share/mail.ts'
import type { OwnedTables, StackTables } from '../../stack/inet/share/tables.ts'
import type { StackEvent } from '../../stack/streams/runtime.ts'
import type { GroupMember } from '../../stack/transport/groups.ts'
import type { LinkConfig, NodeConfig } from '../config/config.ts'
import type { CloseReport } from '../status/node-status.ts'
import { processorTask } from '../tasks/tasks.ts'

export const SHARE = processorTask<SharedArrayBuffer>('share')
export const START = processorTask<{ config: NodeConfig; directory: string; mail: MailMemory }>('start')
/** The other processor owns the descriptor from then on. */
export const ADD_LINK = processorTask<{ link: LinkConfig; descriptor?: number }>('add-link')
/** The other processor sets `closed` to 1 once its queue is closed. */
export const REMOVE_LINK = processorTask<{ name: string; closed: Int32Array }>('remove-link')
export const COPY_TABLES = processorTask<OwnedTables>('copy-tables')
/** With a descriptor of the memory in which the node's guard finds the connections. The other processor closes it. */
export const GUARD = processorTask<number>('guard')
/** Ends when that thread has nothing more to do, as a process would. */
export const UNTIL_DRAINED = processorTask('run-out')
/** The steps of a close before {@link END}. All processors end one before any begins the next. */
export const CLOSE_SERVICES = processorTask('close-services')
export const DELIVER = processorTask('deliver')
/** With false, as if the machine had died. */
export const END = processorTask<boolean, CloseReport>('end')

/** To the first processor. */
export const LOG = processorTask<Omit<StackEvent, 'at'>>('log')
export const THROW = processorTask<{ error: SerializedError; isRejection: boolean }>('throw')
export const JOIN_GROUPS = processorTask<readonly GroupMember[]>('join-groups')

export interface ReplicatedTable {
  /** Sends the table now, if it has changed. */
  update(): void
  /** Sends it with the next update even if it is the same, since the receiver has lost parts of it. */
  forget(): void
}

/** Sends a table after each change. Changes that come together are sent together. */
export function replicate<Table>(
  tables: StackTables,
  read: () => Table,
  send: (table: Table) => void,
): ReplicatedTable {
  let sent = ''
  let isDue = false
  const update = (): void => {
    isDue = false
    const table = read()
    const text = JSON.stringify(table)
    if (text !== sent) send(table)
    sent = text
  }
  tables.watch(() => {
    if (!isDue) queueMicrotask(update)
    isDue = true
  })
  return { update, forget: () => (sent = '') }
}
