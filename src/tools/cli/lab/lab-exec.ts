/** `lab exec`: runs a command or a shell in a node of a lab. */

import { isUtf8 } from 'node:buffer'
import type { StdioOptions } from 'node:child_process'
import { fstatSync } from 'node:fs'
import { isatty } from 'node:tty'
import { openLab } from '../../../lab/kinds/open-lab.ts'
import { checkNodeRuns } from '../../../lab/kinds/programs/running-node.ts'
import { kernelAdvice } from '../../../lab/netns/exec.ts'
import { type EnrolledProgram, enrolProgram } from '../../../lab/state/outside-programs.ts'
import { resolveLabNode } from '../../../lab/state/targets.ts'
import { nodeOf } from '../../../lab/topology/topology.ts'
import { originalBytes } from '../../../stack/host/guest/inherited.ts'
import type { CommandRun } from '../command.ts'
import { EXIT_DONE, UsageError } from '../exit-codes.ts'

/** A shell needs a terminal, or a script on stdin. */
function checkShellInput(node: string): void {
  const input = fstatSync(0)
  if (!(isatty(0) || input.isFIFO() || input.isFile() || input.isSocket()))
    throw new UsageError('the command is missing', `write: putnext lab exec ${node} -- COMMAND`)
}

export const labExec: CommandRun = async invocation => {
  const { args, out, host } = invocation
  const { lab: labName, name: node } = resolveLabNode(args.required('NODE'))
  const features = await invocation.host.features()
  const lab = await openLab(features, labName)
  const isShell = args.rest.length === 0
  if (isShell) checkShellInput(`${labName}/${node}`)
  // Node passes on only text. A command that runs again elsewhere gets that text, and does not warn again.
  if (originalBytes(args.rest, 'cmdline').some(word => typeof word !== 'string' && !isUtf8(word)))
    out.warn(
      'an argument is not UTF-8, so the program gets U+FFFD for some bytes; pass it in a script on stdin',
    )
  const reexecCode = await lab.enter(invocation, { node, input: isShell ? 'shell' : 'bytes' })
  if (reexecCode !== null) return reexecCode
  // A container may lack the user's shell, and a script is written for /bin/sh.
  const isOwnShell = isatty(0) && nodeOf(lab.topology, node).host?.image === undefined
  const command = isShell ? [(isOwnShell && host.env['SHELL']) || '/bin/sh'] : args.rest
  const advice = kernelAdvice(lab.requireNamespaces(), node)
  if (isShell && advice !== null) out.note(advice)
  const replaced = Object.keys(nodeOf(lab.topology, node).replace ?? {}).map(name => name.toUpperCase())
  if (replaced.length > 0)
    out.note(
      `${node} replaces ${replaced.join(' and ')}, so Linux's ${replaced.join(' and ')} servers cannot be reached there; clients work`,
    )
  const stdio: StdioOptions = out.json ? ['inherit', 2, 2] : 'inherit'
  await checkNodeRuns(lab, nodeOf(lab.topology, node))
  let enrolled: EnrolledProgram | undefined
  const onStart = (pid: number): void => {
    enrolled = enrolProgram(lab.directory, node, pid)
  }
  const exitCode = await lab.run(node, command, invocation, { stdio, onStart })
  if (enrolled?.leave()) out.note(`the node ${node} has ended, and the program with it`)
  // Show the network advice on any failure: most programs that fail here tried to use the network.
  if (!isShell && exitCode !== EXIT_DONE && advice !== null) out.note(advice)
  out.report({ lab: labName, node, command, exitCode })
  return exitCode
}
