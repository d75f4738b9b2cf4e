/** The keeper's side of the calls that concern the whole lab. */
import { StackError } from '../../stack/base/errors.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { unknownNames } from '../file/events/workload-names.ts'
import type { LabStatus } from '../inspect/status.ts'
import { readFault } from '../kinds/read-fault.ts'
import type { PlayedReports } from '../play/play.ts'
import type { LabEvent } from '../topology/topology.ts'
import type { KeeperContext } from './context.ts'

export async function fault({ lab, held, caller }: KeeperContext, words: string): Promise<void> {
  const asked = readFault(words, lab.topology)
  if (asked.event.forMs !== undefined && !(await lab.accepts(asked.event)))
    throw new StackError('ERR_NOT_SUPPORTED', `"${words}": in real time, only play() takes "for="`, {
      hint: "or leave it out, and undo the fault with fault('reset')",
    })
  if (!(await lab.accepts(asked.event)))
    throw new StackError(
      'ERR_NOT_SUPPORTED',
      `"${words}" is no fault of a lab in mode ${lab.topology.mode}`,
      {
        hint: 'play() plays ping, iperf, flows and "for="; the other events need the mode sim',
      },
    )
  await lab.apply(asked, caller)
  held.noteFault?.(asked.event)
}

export async function status({ lab, caller }: KeeperContext, _: null): Promise<LabStatus> {
  const found = await lab.status(caller)
  if ('nodes' in found) return found
  throw new StackError('ERR_HANGUP', `the lab ${lab.name}: ${found.problem}`)
}

export const verdict = ({ lab }: KeeperContext, _: null): Promise<Verdict> => lab.verdict()

export async function play(
  { lab, held, signal }: KeeperContext,
  events: readonly LabEvent[],
): Promise<PlayedReports> {
  const unknown = (await unknownNames({ ...lab.topology, events })).find(Boolean)
  if (unknown) throw new StackError('ERR_BAD_ARGUMENT', unknown)
  const reports = await held.play(events, signal)
  // The reports of an interrupted play are incomplete.
  signal.throwIfAborted()
  return reports
}
