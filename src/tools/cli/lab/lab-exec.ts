/** `lab exec`: runs a command or a shell in a node of a lab. */

import type { StdioOptions } from 'node:child_process'
import { fstatSync } from 'node:fs'
import { isatty } from 'node:tty'
import { execInNode, kernelAdvice } from '../../../lab/netns/exec.ts'
import { RunningLab } from '../../../lab/netns/running-lab.ts'
import { LabDirectory } from '../../../lab/state/lab-directory.ts'
import { type LabTarget, resolveLabNode } from '../../../lab/state/targets.ts'
import { isSpread } from '../../../lab/topology/placement.ts'
import { loadShim } from '../../../stack/host/shim.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { EXIT_DONE, UsageError } from '../exit-codes.ts'
import { runAtNode, runOnMachineOf } from './on-machine.ts'

/** Picks the preferred shell for a terminal, or /bin/sh for a piped script. */
function shellFor(node: string, preferred = '/bin/sh'): string {
  if (isatty(0)) return preferred
  const input = fstatSync(0)
  if (input.isFIFO() || input.isFile() || input.isSocket()) return '/bin/sh'
  throw new UsageError('the command is missing', `write: putnext lab exec ${node} -- COMMAND`)
}

/** Starts a shell in a new terminal with script(1). Arguments: the terminal's type, rows and columns. */
const SHELL_IN_TERMINAL = `command -v script >/dev/null || {
  echo 'putnext: a shell with a terminal needs "script" of util-linux on this machine; give a command after --' >&2
  exit 1
}
export TERM="$0" PUTNEXT_SHELL="\${SHELL:-/bin/sh}" SHELL=/bin/sh
exec script -qec "stty rows $1 cols $2; "'SHELL=$PUTNEXT_SHELL exec "$PUTNEXT_SHELL"' /dev/null`

/** Only bytes reach another machine, so its shell gets a terminal there, and this terminal passes all keys on. */
async function farShell(node: LabTarget, invocation: Invocation): Promise<number | null> {
  const { out, host } = invocation
  const { rows = 0, columns = 0 } = process.stdout
  const shell = isatty(0)
    ? ['/bin/sh', '-c', SHELL_IN_TERMINAL, host.env['TERM'] ?? 'dumb', String(rows), String(columns)]
    : [shellFor(`${node.lab}/${node.name}`)]
  const argv = ['lab', 'exec', ...(out.json ? ['--json'] : []), `${node.lab}/${node.name}`, '--', ...shell]
  if (isatty(0)) process.stdin.setRawMode(true)
  try {
    return await runOnMachineOf(node, invocation, { argv, hasInput: true })
  } finally {
    if (isatty(0)) process.stdin.setRawMode(false)
  }
}

export const labExec: CommandRun = async invocation => {
  const { args, out, signal, host } = invocation
  const { lab, name } = resolveLabNode(args.required('NODE'))
  const isShell = args.rest.length === 0
  if (isShell && isSpread(new LabDirectory(lab).readTopology()))
    return (await farShell({ lab, name }, invocation))!
  const elsewhere = await runAtNode({ lab, name }, invocation, { hasInput: true })
  if (elsewhere !== null) return elsewhere
  const running = new RunningLab(lab, loadShim())
  const shell = running.node(name).host?.image === undefined ? host.env['SHELL'] : undefined
  const command = isShell ? [shellFor(`${lab}/${name}`, shell)] : args.rest
  const advice = kernelAdvice(running, name)
  if (isShell && advice !== null) out.note(advice)
  const stdio = out.json ? (['inherit', 2, 2] as const) : 'inherit'
  const exitCode = await execInNode(running, name, command, signal, { stdio: stdio as StdioOptions })
  // Show the network advice on any failure: most programs that fail here tried to use the network.
  if (!isShell && exitCode !== EXIT_DONE && advice !== null) out.note(advice)
  out.report({ lab, node: name, command, exitCode })
  return exitCode
}
