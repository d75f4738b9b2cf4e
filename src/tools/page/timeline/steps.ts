/** Moves the selection through the history: by steps, to a place, or by itself. */
import { effect, signal } from '@preact/signals'
import type { EventFilter, EventView, RowsReply } from '../../timeline/api-types.ts'
import { ask } from '../server.ts'
import { isRunning, now, selected } from '../state.ts'
import { appliedFilter, goLive, rows } from './position.ts'
import { TURNS, turns } from './turns.ts'

type Direction = 1 | -1

/** Most steps that wait for the server. A key that is held down makes no more. */
const WAITING_MAX = 8
/** Shortest and longest time for which playing stays at an event, in ms. */
const STAY_MS = { min: 150, max: 1_000 }

export const isPlaying = signal(false)

const nearest = (events: readonly EventView[], id: number, by: Direction): EventView | undefined =>
  by === 1 ? events.find(one => one.id > id) : events.findLast(one => one.id < id)

/** The nearest matching event beyond an id. A server that does not answer is reported by the lanes. */
async function beyond(id: number, by: Direction, filter: EventFilter): Promise<EventView | undefined> {
  const answer = await ask<RowsReply>('rows', { ...filter, around: Math.max(0, id), count: 2 }).catch(
    () => null,
  )
  return nearest(answer?.events ?? [], id, by)
}

/** Selects the neighbour of the selected event. It asks the server only if the loaded events do not have it. */
async function stepAmong(loaded: RowsReply | null, by: Direction, filter: EventFilter): Promise<void> {
  const id = selected.value ?? Number.MAX_SAFE_INTEGER
  const events = loaded?.events ?? []
  const isInside = events.some(one => one.id <= id) && events.some(one => one.id >= id)
  select((isInside ? nearest(events, id, by) : undefined) ?? (await beyond(id, by, filter)))
}

let moves = Promise.resolve()
let waitingCount = 0

/** Each move starts where the one before it ended. */
function move(run: () => Promise<void> | void): void {
  isPlaying.value = false
  if (waitingCount === WAITING_MAX) return
  waitingCount++
  moves = moves.then(run).finally(() => waitingCount--)
}

function select(event: EventView | undefined): void {
  if (event !== undefined) selected.value = event.id
}

export const step = (by: Direction): void => move(() => stepAmong(rows.value, by, appliedFilter.value))

export const stepToTurn = (by: Direction): void => move(() => stepAmong(turns.value, by, TURNS))

export const stepToFirst = (): void => move(async () => select(await beyond(-1, 1, appliedFilter.value)))

export const stepToEnd = (): void => move(goLive)

let soughtId = 0

/** Selects the last shown event up to an id, or else the first one. Only the latest request counts. */
export function seek(id: number): void {
  soughtId = id
  if (waitingCount > 1) return
  move(async () => {
    if (soughtId >= (now.value?.extent.last ?? 0)) return goLive()
    const filter = appliedFilter.value
    select((await beyond(soughtId + 1, -1, filter)) ?? (await beyond(-1, 1, filter)))
  })
}

/** Selects the nearest event of any kind, from a time on in one direction. */
export function seekTime(seconds: number, by: Direction): void {
  move(async () => {
    const id = await ask<number | null>('event', { seconds, by }).catch(() => null)
    if (id !== null) selected.value = id
  })
}

/** Selects an event that the user chose. */
export function choose(id: number): void {
  isPlaying.value = false
  selected.value = id
}

async function play(isStopped: () => boolean): Promise<void> {
  let next = await beyond(selected.peek() ?? -1, 1, appliedFilter.peek())
  while (next !== undefined && !isStopped()) {
    const { id, seconds } = next
    selected.value = id
    next = await beyond(id, 1, appliedFilter.peek())
    const gapMs = next === undefined ? STAY_MS.max : (next.seconds - seconds) * 1_000
    await new Promise(done => setTimeout(done, Math.min(STAY_MS.max, Math.max(STAY_MS.min, gapMs))))
  }
  if (!isStopped()) stepToEnd()
}

effect(() => {
  if (!isPlaying.value) return
  let isStopped = false
  void play(() => isStopped)
  return () => void (isStopped = true)
})

/** A lab that runs and is followed plays by itself. */
export const canPlay = (): boolean => selected.value !== null || !isRunning.value

export function togglePlay(): void {
  isPlaying.value = !isPlaying.value && canPlay()
}
