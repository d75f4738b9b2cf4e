/** Refuses to run a lab that would not be what its file asks for. Every way to start or play a lab calls this. */
import { StackError } from '../../stack/base/errors.ts'
import type { IgnoredSetting } from '../../stack/base/ignored-setting.ts'
import type { LabEvent, Topology } from './topology.ts'

/** Most settings that one refusal names. */
const NAMED_MAX = 12

const HINT = 'change or remove the setting; a file for several modes can accept it with "expect: [ignored]"'

export const HOST_REPLACED = 'a single-process lab replaces it with a stack, and does not run its programs'

export const acceptsIgnored = (topology: Topology): boolean =>
  topology.acceptsIgnored === true || topology.expect?.includes('skipped') === true

export const withIgnored = (topology: Topology, more: readonly IgnoredSetting[]): Topology =>
  more.length === 0 || acceptsIgnored(topology)
    ? topology
    : { ...topology, ignored: [...(topology.ignored ?? []), ...more] }

/** The lab with other events than those of its file, which then no longer matter. */
export function withEvents(topology: Topology, events: readonly LabEvent[]): Topology {
  const ignored = topology.ignored?.filter(({ place }) => !place.startsWith('events'))
  return { ...topology, events, ...(ignored && { ignored }) }
}

/**
 * @param plays - true if events will be played, as a simulation does with those of its file
 * @throws StackError `ERR_BAD_CONFIG` with a line for each setting that cannot act
 */
export function refuseIgnored(
  topology: Topology,
  plays: boolean = topology.mode === 'sim' && topology.events !== undefined,
): void {
  const lines = (topology.ignored ?? [])
    .filter(({ onlyInPlay }) => plays || !onlyInPlay)
    .map(({ position, place, text }) => [position, place, text].filter(Boolean).join(': '))
  if (lines.length === 0) return
  const more = lines.length > NAMED_MAX ? [`and ${lines.length - NAMED_MAX} more settings`] : []
  throw new StackError('ERR_BAD_CONFIG', [...lines.slice(0, NAMED_MAX), ...more].join('\n'), { hint: HINT })
}
