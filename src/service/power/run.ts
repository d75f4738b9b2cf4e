/** Runs the commands of `power`. */
import { spawn } from 'node:child_process'
import * as v from 'valibot'
import { StackError } from '../../base/errors.ts'
import { sendSignal } from '../../host/processes.ts'
import { PLACEHOLDER, type PowerAction, powerSchema } from './options.ts'

/** Characters that are kept of each of a command's two outputs. */
const OUTPUT_MAX = 4_096
/** Time for the last output of a command that has left a process behind, such as a virtual machine, in ms. */
const LAST_OUTPUT_MS = 200
/** A value that no program takes for an option, and that stays one word even if `ssh` passes it to a shell. */
const PLAIN_VALUE = /^\w[\w.:@+,=/-]{0,255}$/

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
  const parsed = v.safeParse(powerSchema, power ?? {})
  if (!parsed.success)
    throw new StackError('ERR_BAD_CONFIG', `power of ${node.name}: ${parsed.issues[0].message}`)
  const words = parsed.output[action]?.map(word => word.replace(PLACEHOLDER, (_, key) => filled(node, key)))
  if (words === undefined) return null
  return await run(`power.${action} of ${node.name}`, words, node, parsed.output.timeoutMs, options)
}

function filled({ name, labels }: PoweredNode, key: string | undefined): string {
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
  title: string,
  [program, ...words]: readonly string[],
  node: PoweredNode,
  timeoutMs: number,
  { directory, signal }: PowerOptions,
): Promise<string> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted()
    // Its own process group lets the time limit end a script's children too.
    const child = spawn(program!, words, {
      ...{ cwd: directory, env: environmentOf(node), detached: true },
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
    const late = (): void => {
      const hint = 'check that its device can be reached, or raise power.timeoutMs'
      kill(new StackError('ERR_TIMED_OUT', `${title} did not end in ${timeoutMs} ms`, { hint }))
    }
    const ended = (): void => {
      const how = child.signalCode ?? `exit code ${child.exitCode}`
      const reason = (texts.stderr || texts.stdout).trim()
      const message = `${title} failed with ${how}${reason === '' ? '' : `: ${reason}`}`
      finish(child.exitCode === 0 ? null : new StackError('ERR_HOST', message))
    }
    let timer = setTimeout(late, timeoutMs)
    signal?.addEventListener('abort', abort)
    child.on('error', (cause: NodeJS.ErrnoException) => {
      const hint = 'install it on the machine that runs the command, or give its whole path'
      finish(new StackError('ERR_HOST', `${title} cannot start ${program}: ${cause.code}`, { cause, hint }))
    })
    child.on('close', ended).on('exit', () => {
      clearTimeout(timer)
      // After a stall, timers run before the pipes are read.
      timer = setTimeout(() => setImmediate(ended), LAST_OUTPUT_MS)
    })
  })
}
