/** `lab down` and `lab prune`. */
import { openLabToEnd } from '../../../lab/kinds/open-lab.ts'
import { pruneLabs } from '../../../lab/netns/prune.ts'
import { noSuchLab } from '../../../lab/netns/running-lab.ts'
import { foreignLabs, type LabDirectory } from '../../../lab/state/lab-directory.ts'
import { endedLabs, labEndReason, readEnd, removeEndNote } from '../../../lab/state/launcher-state.ts'
import { resolveLabName } from '../../../lab/state/targets.ts'
import { stateDirectory } from '../../../node/base/state-dir.ts'
import { counted } from '../../../stack/base/text/quantities.ts'
import { tryShim } from '../../../stack/host/shim.ts'
import type { CommandRun } from '../command.ts'
import { EXIT_FAILED } from '../exit-codes.ts'
import type { Output } from '../output.ts'
import { timed } from './timed.ts'

/** Reports why a lab on several machines has ended by itself, if it has, and removes that note. */
function reportEnd(directory: LabDirectory, out: Output): void {
  const reason = readEnd(directory)?.text
  if (reason !== undefined) out.warn(reason)
  removeEndNote(directory)
}

export const labDown: CommandRun = async invocation => {
  const { args, out } = invocation
  const features = await invocation.host.features()
  const lab = await openLabToEnd(features, await resolveLabName(features, args.required('LAB')))
  const { name, directory } = lab
  if (!directory.exists && labEndReason(directory) === undefined) throw noSuchLab(name)
  const print = timed(out)
  const { removal, text } = await lab.end(invocation, print)
  reportEnd(directory, out)
  for (const foreign of removal.foreign)
    out.warn(`the namespace ${foreign} was recreated by another program and stays`)
  print(`the lab ${name} is gone: ${text}`)
  out.report({ name, ...removal })
}

export const labPrune: CommandRun = async ({ host, args, out }) => {
  const features = await host.features()
  const labs = await pruneLabs(features, { shim: tryShim(), all: args.flag('all'), report: timed(out) })
  const failed = labs.some(lab => lab.error !== '')
  for (const { name, condition, removal, error } of labs) {
    if (error !== '') out.warn(`${name} (${condition}) cannot be removed: ${error}`)
    else if (removal === null) out.note(`${name}: ${condition}, left alone`)
    else
      out.note(
        `${name}: ${condition}, removed ${counted(removal.processes, 'process')}, ${counted(removal.namespaces, 'namespace')}`,
      )
  }
  const ended = endedLabs(stateDirectory())
  for (const directory of ended) reportEnd(directory, out)
  for (const { message, hint } of foreignLabs()) out.note(`${message}: left alone\n  hint: ${hint}`)
  if (labs.length + ended.length === 0) out.note('no lab has left anything')
  out.report({ labs })
  return failed ? EXIT_FAILED : undefined
}
