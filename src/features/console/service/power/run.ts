/** Runs the commands of `power`. */
import { spawn } from 'node:child_process'
import * as v from 'valibot'
import { StackError } from '../../../../stack/base/errors.ts'
import { sendSignal } from '../../../../stack/host/process/processes.ts'
import { PLACEHOLDER, type PowerAction, type PowerRequest, powerSchema } from './options.ts'

/** Characters that are kept of each of a command's two outputs. */
const OUTPUT_MAX = 4_096
/** Time for the last output of a command that has left a process behind, such as a virtual machine, in ms. */
const LAST_OUTPUT_MS = 200
/** A value that no program takes for an option, and that stays one word even if `ssh` passes it to a shell. */
const PLAIN_VALUE = /^\w[\w.:@+,=/-]{0,255}$/

/** Times that a cycle asks whether the machine is off yet, and the pause after each, in ms. */
const OFF_CHECKS = 60
const OFF_PAUSE_MS = 1_000
/** Failures of `state` in a row after which a cycle relies on `off` alone. Some commands fail while a machine is off. */
const STATE_FAILURES_MAX = 5

export interface PowerResult {
  readonly name: string
  readonly action: PowerRequest
  /** For `state`: the meaning of the output; otherwise, and if it has neither word, null. */
  readonly state: 'on' | 'off' | null
  readonly output: string
}

export interface PoweredNode {
  readonly name: string
  readonly labels: Readonly<Record<string, string>>
}

export interface PowerOptions {
  /** Working directory of the command. */
  readonly directory?: string | undefined
  /** Kills the command. */
  readonly signal?: AbortSignal | undefined
}

/**
 * Runs one command of `power`.
 * @param power - the value of that key. It must come from the caller's own files, never from the node's report
 * @returns the command's output; null if there is no such command
 * @throws StackError `ERR_BAD_CONFIG`, `ERR_TIMED_OUT`; `ERR_HOST` if the command fails
 */
export async function runPower(
  power: unknown,
  action: PowerAction,
  node: PoweredNode,
  options: PowerOptions = {},
): Promise<string | null> {
  return (await commandOf(power, action, node, options)?.()) ?? null
}

/**
 * The first half of a cycle. It leaves a machine alone that it could not switch on again.
 * @returns as {@link runPower}, once the machine is off
 */
export async function powerOffForCycle(
  power: unknown,
  node: PoweredNode,
  options: PowerOptions = {},
): Promise<string | null> {
  const [off, on, state] = (['off', 'on', 'state'] as const).map(one => commandOf(power, one, node, options))
  if (!off || !on) return null
  const output = await off()
  await untilOff(state ?? null, node, options.signal)
  return output
}

/** Carries out a user's request. @throws StackError as {@link runPower}; `ERR_NOT_FOUND` without such a command */
export async function switchPower(
  power: unknown,
  action: PowerRequest,
  node: PoweredNode,
  options: PowerOptions = {},
): Promise<PowerResult> {
  const requireCommand = (one: PowerAction): (() => Promise<string>) => {
    const command = commandOf(power, one, node, options)
    if (command !== null) return command
    throw new StackError('ERR_NOT_FOUND', `${node.name} has no command power.${one}`, {
      hint: `set power.${one} to [PROGRAM, ARGUMENT] in its file, or for a managed node in the centre's values`,
    })
  }
  // Find all commands first, so that a cycle cannot leave the machine off for lack of one.
  const last = requireCommand(action === 'cycle' ? 'on' : action)
  if (action === 'cycle') {
    requireCommand('off')
    await powerOffForCycle(power, node, options)
  }
  const output = await last().catch(error => {
    throw action === 'cycle' ? leftOffError(node, error) : error
  })
  return { name: node.name, action, state: action === 'state' ? parsePowerState(output) : null, output }
}

const leftOffError = ({ name }: PoweredNode, cause: unknown): unknown =>
  cause instanceof StackError
    ? new StackError(cause.code, `${name} was switched off, but ${cause.message}`, {
        cause,
        mayHaveRun: true,
        hint: cause.hint ?? 'repair power.on, and switch the machine on',
      })
    : cause

/** Reads the output of `state`, as ipmitool, virsh and most switched sockets write it. The last such word counts. */
function parsePowerState(output: string): 'on' | 'off' | null {
  const word = output
    .toLowerCase()
    .match(/\b(?:on|running|off|stopped)\b/g)
    ?.at(-1)
  return word === undefined ? null : word === 'on' || word === 'running' ? 'on' : 'off'
}

async function untilOff(
  state: (() => Promise<string>) | null,
  node: PoweredNode,
  signal?: AbortSignal,
): Promise<void> {
  for (let checks = 0, failures = 0; checks < OFF_CHECKS; checks++) {
    const output = state === null ? '' : await state().catch(() => null)
    failures = output === null ? failures + 1 : 0
    const now = parsePowerState(output ?? '')
    if (now === 'off') return
    await new Promise(resolve => setTimeout(resolve, OFF_PAUSE_MS))
    signal?.throwIfAborted()
    if (output === null ? failures >= STATE_FAILURES_MAX : now === null) return
  }
  throw new StackError('ERR_TIMED_OUT', `${node.name} is still on after power.off`, {
    mayHaveRun: true,
    hint: 'make power.off cut the power, in place of asking for a shutdown',
  })
}

function commandOf(
  power: unknown,
  action: PowerAction,
  node: PoweredNode,
  options: PowerOptions,
): (() => Promise<string>) | null {
  const parsed = v.safeParse(powerSchema, power ?? {})
  if (!parsed.success)
    throw new StackError('ERR_BAD_CONFIG', `power of ${node.name}: ${parsed.issues[0].message}`)
  const words = parsed.output[action]?.map(word =>
    word.replace(PLACEHOLDER, (_, key) => placeholderValue(node, key)),
  )
  if (words === undefined) return null
  return () => run(action, words, node, parsed.output.timeoutMs, options)
}

function placeholderValue({ name, labels }: PoweredNode, key: string | undefined): string {
  if (key !== undefined && !Object.hasOwn(labels, key))
    throw new StackError('ERR_BAD_CONFIG', `power needs the label "${key}", which ${name} does not have`)
  const value = key === undefined ? name : labels[key]!
  if (PLAIN_VALUE.test(value)) return value
  throw new StackError('ERR_BAD_CONFIG', `power cannot take ${JSON.stringify(value)} as an argument`, {
    hint: 'begin it with a letter or digit, and use only those and _ . : @ + , = / -',
  })
}

function environmentOf({ name, labels }: PoweredNode): NodeJS.ProcessEnv {
  const own = Object.entries(labels).map(([key, value]) => [
    `PUTNEXT_LABEL_${key.toUpperCase().replace(/\W/g, '_')}`,
    value.replaceAll('\0', ''),
  ])
  return { ...process.env, ...Object.fromEntries(own), PUTNEXT_NODE: name }
}

function run(
  action: PowerAction,
  [program, ...words]: readonly string[],
  node: PoweredNode,
  timeoutMs: number,
  { directory, signal }: PowerOptions,
): Promise<string> {
  const title = `power.${action} of ${node.name}`
  // A command that has started may have switched the machine, however it ends.
  const mayHaveRun = action !== 'state'
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted()
    // Its own process group lets the time limit end a script's children too.
    const child = spawn(program!, words, {
      cwd: directory,
      env: environmentOf(node),
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    const texts = { stdout: '', stderr: '' }
    for (const name of ['stdout', 'stderr'] as const)
      child[name]?.setEncoding('utf8').on('data', (text: string) => {
        texts[name] = (texts[name] + text).slice(0, OUTPUT_MAX)
      })
    const finish = (error: unknown): void => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', abort)
      child.stdout?.destroy()
      child.stderr?.destroy()
      if (error === null) resolve(texts.stdout.trim())
      else reject(error)
    }
    const kill = (error: unknown): void => {
      if (child.pid !== undefined) sendSignal(-child.pid, 'SIGKILL')
      finish(error)
    }
    const abort = (): void => kill(signal!.reason)
    const onTimeout = (): void => {
      const hint = 'check that its device can be reached, or raise power.timeoutMs'
      kill(new StackError('ERR_TIMED_OUT', `${title} did not end in ${timeoutMs} ms`, { hint, mayHaveRun }))
    }
    const onExit = (): void => {
      const exitText = child.signalCode ?? `exit code ${child.exitCode}`
      const reason = (texts.stderr || texts.stdout).trim()
      const message = `${title} failed with ${exitText}${reason === '' ? '' : `: ${reason}`}`
      finish(child.exitCode === 0 ? null : new StackError('ERR_HOST', message, { mayHaveRun }))
    }
    let timer = setTimeout(onTimeout, timeoutMs)
    signal?.addEventListener('abort', abort)
    child.on('error', (cause: NodeJS.ErrnoException) => {
      const hint = 'install it on the machine that runs the command, or give its whole path'
      finish(new StackError('ERR_HOST', `${title} cannot start ${program}: ${cause.code}`, { cause, hint }))
    })
    child.on('close', onExit).on('exit', () => {
      clearTimeout(timer)
      // After a stall, timers run before the pipes are read.
      timer = setTimeout(() => setImmediate(onExit), LAST_OUTPUT_MS)
    })
  })
}
