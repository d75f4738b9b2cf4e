/** The turns of a lab's story: its faults, its elections, and its latest new leader. */
import { effect, type ReadonlySignal, signal } from '@preact/signals'
import { BEFORE_WATCH } from '../../../stack/base/mark.ts'
import type { EventFilter, EventView, RowsReply } from '../../timeline/api-types.ts'
import { answerTo, ask } from '../server.ts'
import { isRunning } from '../state.ts'
import { labSeconds, presentKinds } from './position.ts'

/** Most earlier answers that one search for a leader goes through. */
const SEARCHED_MAX = 50

export const TURNS: EventFilter = { kinds: ['fault', 'election'] }

/** The newest events of a filter, asked for again with each second of the lab. */
const newest = (filter: EventFilter): ReadonlySignal<RowsReply | null> =>
  answerTo<RowsReply>('rows', () => {
    void [labSeconds.value, isRunning.value]
    return presentKinds.value.length === 0 ? null : filter
  })

export const turns = newest(TURNS)
/** A node that is cut off asks for votes again and again, which soon pushes the fault out of `turns`. */
export const faults = newest({ kinds: ['fault'] })

/** False for a role that a node had already when the watch began. The page knows no causes of it. */
export const isRecent = ({ text }: EventView): boolean => !text.endsWith(BEFORE_WATCH)

export const latestLeader = signal<EventView | null>(null)

/** Searches back from the newest turns, down to the id up to which the search before it went. */
async function findLeader(answer: RowsReply | null, searchedId: number): Promise<void> {
  for (let count = 0; answer !== null && count < SEARCHED_MAX; count++) {
    const leader = answer.events.findLast(
      one => isRecent(one) && (one.role === 'leader' || one.role === 'elected'),
    )
    if (leader !== undefined && leader.id > (latestLeader.peek()?.id ?? -1)) latestLeader.value = leader
    const around = answer.events[0]?.id ?? -1
    if (leader !== undefined || !answer.hasEarlier || around <= searchedId) return
    answer = await ask<RowsReply>('rows', { ...TURNS, around }).catch(() => null)
  }
}

let newestTurnId = -1
effect(() => {
  void findLeader(turns.value, newestTurnId)
  newestTurnId = turns.value?.events.at(-1)?.id ?? -1
})
