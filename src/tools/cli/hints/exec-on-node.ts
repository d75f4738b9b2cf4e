/** Advice for `exec NODE -- PROGRAM`, as users of Docker and kubectl write it. */

import { kernelHostOf } from '../../../node/base/find-node.ts'
import { findProgram } from '../../../stack/host/privilege.ts'
import type { CommandSpec } from '../command.ts'
import { runningNames } from '../names.ts'
import type { CommandHost } from '../output.ts'
import {
  formatCommandLine,
  isAmong,
  isValid,
  type LineAdvice,
  positionalsOf,
  runningNodes,
} from './typed-line.ts'

const NODE_NAME = /^(?:[a-z][\w-]*\/)?[a-z][\w-]*$/i

/** `run` needs a stack, which a lab's Linux host lacks. */
function runOnLinuxAdvice(args: readonly string[], { env }: CommandHost): LineAdvice | null {
  const [node = '', dashes] = args
  return dashes === '--' && kernelHostOf(node, env) !== null
    ? { hint: `write: ${formatCommandLine('lab exec', args)}` }
    : null
}

export function execOnNodeAdvice(
  command: CommandSpec,
  args: readonly string[],
  host: CommandHost,
): LineAdvice | null {
  if (command.name === 'run') return runOnLinuxAdvice(args, host)
  if (command.name !== 'exec') return null
  const [first, second] = positionalsOf(command, args)
  if (first === undefined || !NODE_NAME.test(first.value)) return null
  const { value: node, index } = first
  const [options, after] = [args.slice(0, index), args.slice(index + 1)]
  const program = after[0] === '--' ? after.slice(1) : after
  const isRunning = isAmong(runningNodes(host), node)
  if (!isRunning) {
    // Any other word may be a program, or the rest of an option's value that lacks its quotes.
    if (second !== undefined || index > 0 || after[0] !== '--') return null
    if (findProgram([node], host.env['PATH']) !== null)
      return { hint: `write -- before the program: ${formatCommandLine('exec', ['--', node, ...program])}` }
  }
  if (after[0] !== '--' && (args.includes('--') || after[0]?.startsWith('-'))) return null
  const message = `"putnext exec" makes a network of its own, and takes no node such as "${node}"`
  const hasNamespace = !isRunning || isAmong(runningNames('lab-nodes', host.env), node)
  if (hasNamespace && options.length === 0) {
    const line = formatCommandLine('lab exec', program.length === 0 ? [node] : [node, '--', ...program])
    return { message, hint: `to run a program on a node of a lab, write: ${line}` }
  }
  const through = [...options, '--node', node, '--', ...(program.length === 0 ? ['PROGRAM'] : program)]
  if (!isValid(command, through) || !isAmong(runningNames('nodes', host.env), node))
    return {
      message,
      hint: `"putnext lab exec" runs a program on a node of a lab, and "putnext lab fault" impairs its links`,
    }
  return { message, hint: `to connect through that node, write: ${formatCommandLine('exec', through)}` }
}
