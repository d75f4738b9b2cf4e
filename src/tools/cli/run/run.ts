/** `putnext run`: runs a Node.js program with its sockets on a node's stack. */

import type { StdioOptions } from 'node:child_process'
import { basename, dirname } from 'node:path'
import type { LabHandle } from '../../../lab/kinds/lab-handle.ts'
import { openLab } from '../../../lab/kinds/open-lab.ts'
import { LabDirectory } from '../../../lab/state/lab-directory.ts'
import { type EnrolledProgram, enrolProgram } from '../../../lab/state/outside-programs.ts'
import { portPathBeside } from '../../../node/base/state-dir.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { closedNetworkArgv, execErrno, serveHostProxy } from '../../../stack/host/closed-network.ts'
import { cannotRun } from '../../../stack/host/process/foreground.ts'
import {
  clusterEnvironment,
  dropsPreload,
  hasPermissionModel,
  PERMISSION_REFUSAL,
  withPreload,
} from '../../../stack/ipc/program/environment.ts'
import type { CommandRun } from '../command.ts'
import { UsageError } from '../exit-codes.ts'
import { nodeClient } from '../remote/node-target.ts'
import { type ChildOptions, runChild } from './child.ts'
import { isForNode, runAdvice } from './run-advice.ts'

export const run: CommandRun = async invocation => {
  const { args, out, signal, host } = invocation
  const node = args.required('NODE')
  if (args.rest.length === 0)
    throw new UsageError('the command is missing', `write: putnext run ${node} -- node app.js`)
  if (hasPermissionModel(args.rest)) throw new StackError('ERR_NOT_SUPPORTED', PERMISSION_REFUSAL)
  const client = nodeClient(invocation)
  const lab = await labOf(client.path)
  const name = basename(client.path, '.sock')
  const reexecCode = lab && (await lab.enter(invocation, { node: name, input: 'bytes' }))
  if (reexecCode !== null) return reexecCode
  // In the node's namespace, the program resolves the lab's names.
  const namespaces = lab?.namespaces() ?? null
  const [program] = args.rest
  if (namespaces !== null && !isForNode(program!)) out.warn(runAdvice(program!, node, 'namespace'))
  const isClosed = namespaces === null && !args.flag('host-network')
  const advice = dropsPreload(args.rest)
  if (advice !== null) out.warn(advice)
  const { path, processors = 1 } = await client.programPort(portPathBeside(client.path))
  // Child processes inherit the preload too.
  const NODE_OPTIONS = withPreload(host.env['NODE_OPTIONS'])
  const env = {
    NODE_OPTIONS,
    PUTNEXT_PORT: path,
    PUTNEXT_CONTROL: client.path,
    ...clusterEnvironment(processors),
  }
  const stdio: StdioOptions = out.json ? ['inherit', 2, 2] : 'inherit'
  let enrolled: EnrolledProgram | undefined
  const onStart = (pid: number): void => {
    if (lab !== null) enrolled = enrolProgram(lab.directory, name, pid)
  }
  const exitCode =
    lab === null || namespaces === null
      ? await (isClosed ? runClosed : runChild)(args.rest, {
          env,
          isJson: out.json,
          interrupt: signal,
          onStart,
        })
      : await lab.run(name, args.rest, invocation, { stdio, env, onStart })
  if (enrolled?.leave()) out.note(`the node ${node} has ended, and the program with it`)
  else if (isClosed && exitCode !== 0 && !isForNode(program!)) out.warn(runAdvice(program!, node, 'none'))
  out.report({ node, command: args.rest, exitCode })
  return exitCode
}

/** @returns null unless the control socket is that of a lab's node */
async function labOf(socket: string): Promise<LabHandle | null> {
  const [name, state] = [basename(dirname(socket)), dirname(dirname(socket))]
  // Entering a lab needs no feature, and loading them would slow the start.
  return new LabDirectory(name, state).readTopology() === null ? null : await openLab([], name, state)
}

/**
 * Runs the program in a closed network, so that only the node leads out of it.
 * @returns its exit code @throws StackError if the network cannot be made, or the program cannot be run
 */
async function runClosed(command: readonly string[], options: ChildOptions): Promise<number> {
  const errno = execErrno(command[0]!, process.env['PATH'])
  if (errno !== null) throw cannotRun(command[0]!, errno)
  const words = wordsOrAdvice()
  const gateway = await serveHostProxy()
  const env = { ...options.env, PUTNEXT_HOST_DOOR: gateway.path }
  return runChild([...words, ...command], { ...options, env }).finally(gateway.close)
}

function wordsOrAdvice(): string[] {
  try {
    return closedNetworkArgv()
  } catch (cause) {
    if (!(cause instanceof StackError)) throw cause
    const flag = "add --host-network, with which programs other than Node.js use this machine's network"
    throw new StackError(cause.code, cause.message, {
      cause,
      hint: cause.hint ? `${flag}; or ${cause.hint}` : flag,
    })
  }
}
