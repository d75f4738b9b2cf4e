/** The links and nodes that completion offers after `lab fault ACTION`. */
import { labActions } from '../../../lab/file/events/actions.ts'
import { actionWord } from '../../../lab/file/events/events.ts'
import type { LabAction } from '../../../lab/topology/topology.ts'
import type { Features } from '../../../node/features.ts'
import type { TypedLine } from '../command.ts'
import { linkEnds, namesInLabs } from '../names.ts'

export function faultTargets(
  features: Features,
  { positionals, options, current, env }: TypedLine,
): string[] {
  const [word = '', ...rest] = positionals
  const action = actionWord(word) as LabAction
  const rules = labActions(features).get(action)
  if (rules === undefined || action === 'heal') return []
  const [kind, count] = rules.targets
  const typed = rest.filter(one => !one.includes('='))
  if (kind !== 'nodes' && kind !== 'groups' && typed.length >= Math.max(1, count)) return []
  // The first target decides on the lab.
  const lab = options['lab'] ?? /^([^/]+)\//.exec(typed[0] ?? '')?.[1]
  const names = namesInLabs(kind === 'link' ? 'links' : 'nodes', env, lab)
  const listed = kind === 'groups' || kind === 'ranges' ? current.slice(0, current.lastIndexOf(',') + 1) : ''
  const used = [...typed, listed].flatMap(one => one.split(','))
  return names.filter(name => !used.includes(name)).map(name => listed + name)
}

/** The nodes at the ends of the link that the line names, for `--from`. */
export function faultSenders({ positionals: [, link = ''], options, env }: TypedLine): string[] {
  return linkEnds(
    options['lab'] === undefined || link.includes('/') ? link : `${options['lab']}/${link}`,
    env,
  )
}
