/** Reads the events that a program gives to its lab. Their paths are relative to its working directory. */
import { resolve } from 'node:path'
import { ExpansionBudget } from '../../node/config/budget.ts'
import { loadTraces } from '../../node/config/config.ts'
import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'
import { readEvent } from '../file/events/events.ts'
import { sizeTablesIn } from '../file/events/size-table.ts'
import { numberDuplicate } from '../file/events/workload-plan.ts'
import { chargeEvents, chargeFlows } from '../file/expand/extent.ts'
import type { LabEvent, Topology } from '../topology/topology.ts'

/** An event as in a lab file: `{ 'at 1s': 'cut a--b' }`. */
export type WrittenEvent = Readonly<Record<string, string>>

/** @returns copies in which each `trace=` is followed by that file's data */
export function withTraces(written: readonly WrittenEvent[]): WrittenEvent[] {
  const events = written.map(event => ({ ...event }))
  const problem = chargeEvents(events, '.', new ExpansionBudget())[0] ?? loadTraces({ events }, '.')[0]
  if (problem !== undefined) throw new StackError('ERR_BAD_ARGUMENT', problem.message)
  return events
}

const isWritten = (event: unknown): boolean =>
  typeof event === 'object' && event !== null && Object.values(event).every(text => typeof text === 'string')

/** @throws StackError `ERR_BAD_ARGUMENT` */
export function parseWrittenEvents(
  features: Features,
  written: readonly WrittenEvent[],
  topology: Topology,
): LabEvent[] {
  if (!Array.isArray(written) || !written.every(isWritten))
    throw new StackError('ERR_BAD_ARGUMENT', 'the events must be a list, as in a lab file', {
      hint: "write play([{ 'at 1s': 'cut a--b' }]); for options alone, write play(undefined, { signal })",
    })
  const directory = resolve()
  const tables = sizeTablesIn(directory)
  const events: LabEvent[] = []
  for (const [when, text] of withTraces(written).flatMap(Object.entries))
    try {
      const event = numberDuplicate(readEvent(features, when, text, topology, tables), events)
      events.push('file' in event.options ? { ...event, directory } : event)
    } catch (error) {
      throw error instanceof RangeError
        ? new StackError('ERR_BAD_ARGUMENT', `${when}: ${error.message}`)
        : error
    }
  const [problem] = chargeFlows(written, events, new ExpansionBudget())
  if (problem !== undefined) throw new StackError('ERR_BAD_ARGUMENT', problem.message)
  return events
}
