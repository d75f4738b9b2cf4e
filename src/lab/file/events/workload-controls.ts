/** Checks that the two ends of a workload's flows can run its congestion control. */
import { refusesEcn } from '../../../node/modules/check-modules.ts'
import { withoutOptions } from '../../../stack/base/named-options.ts'
import type { CongestionControl } from '../../../stack/transport/congestion/control.ts'
import {
  CONGESTION_CONTROLS,
  controlTable,
  findControl,
  needsEcn,
  optionsProblem,
} from '../../../stack/transport/congestion/controls.ts'
import { needsBuiltIn } from '../../../stack/transport/custom.ts'
import type { LabNode } from '../../topology/topology.ts'

export interface ControlEnd {
  readonly node: LabNode
  /** The controls of its files, also those that events reload; `unknown` if its code may register others. */
  readonly own: readonly CongestionControl[] | 'kernel' | 'unknown'
}

/** The one control of Linux that needs exact echoes, and sends them. */
const KERNEL_DCTCP: CongestionControl = { name: 'dctcp', exactEcn: true }

/** @returns a message unless some version of the end's control accepts the options */
function refusedOptions(requested: string, own: readonly CongestionControl[]): string | null {
  const versions = own.filter(({ name }) => name === withoutOptions(requested))
  const tables = versions.length === 0 ? [CONGESTION_CONTROLS] : versions.map(one => controlTable([one]))
  const problems = tables.map(table => optionsProblem(requested, table))
  return problems.includes(null) ? null : problems[0]!
}

/** An end that lacks the event's control keeps its own. */
function controlAt({ node, own }: ControlEnd, requested: string | undefined): CongestionControl | undefined {
  if (own === 'unknown') return undefined
  if (own === 'kernel')
    return [requested, node.congestion].find(Boolean)?.match(/^dctcp(:|$)/) ? KERNEL_DCTCP : undefined
  const table = controlTable(own)
  return findControl(requested ?? '', table) ?? findControl(String(node.tcp?.congestion), table)
}

function ecnProblem(sender: ControlEnd, receiver: ControlEnd, requested: string | undefined): string | null {
  const control = controlAt(sender, requested)
  if (control === undefined || !needsEcn(control)) return null
  const refusing = [sender, receiver].find(({ node }) => refusesEcn(node.tcp))
  const needs = `the congestion control ${control.name} needs`
  const { name, replace } = receiver.node
  if (replace?.tcp !== undefined)
    return needsBuiltIn(`ECN for ${control.name} on ${name}`, 'tcp', replace).message
  if (refusing !== undefined) return `${needs} ECN; remove "ecn: 0" from ${refusing.node.name}`
  if (!control.exactEcn || receiver.own === 'unknown' || controlAt(receiver, requested)?.exactEcn) return null
  const remedy =
    receiver.own === 'kernel'
      ? 'a kernel host does that only with its own dctcp'
      : `list a file with that control under "modules", and ${requested === undefined ? `give the event congestion=${control.name}` : 'load it on both ends'}`
  return `${needs} a receiver that echoes each ECN mark, and ${receiver.node.name} would not; ${remedy}`
}

/**
 * @param requested - the event's `congestion=`
 * @returns the reason why flows between these ends would not run as the lab file says; null if there is none
 */
export function controlProblem(
  sender: ControlEnd,
  receiver: ControlEnd,
  requested: string | undefined,
): string | null {
  const { node, own } = sender
  if (requested !== undefined && own === 'kernel' && requested.includes(':'))
    return `${node.name} is a kernel host, whose congestion controls take no options`
  if (requested === undefined || typeof own === 'string') return ecnProblem(sender, receiver, requested)
  const table = controlTable(own)
  if (findControl(requested, table) === undefined)
    return `${node.name} has no congestion control named "${withoutOptions(requested)}"; known: ${[...table.keys()].join(', ')}; list your own file under "modules"`
  return refusedOptions(requested, own) ?? ecnProblem(sender, receiver, requested)
}
