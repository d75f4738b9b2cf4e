/** Starts the launcher of a lab on several machines, and follows it until the lab is up. */
import { spawn } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import { text } from 'node:stream/consumers'
import { isatty } from 'node:tty'
import { StackError } from '../../stack/base/errors.ts'
import { compiledFile } from '../../stack/host/package-path.ts'
import { withholdDescriptors } from '../../stack/host/process/processes.ts'
import type { MachineGrant } from '../netns/launched-lab.ts'
import type { Topology } from '../topology/topology.ts'
import type { EngineRequest } from './engine.ts'
import { readTaskResult, send } from './messages.ts'
import type { RoundTripBetween } from './round-trips.ts'

/** The launcher's descriptor for the terminal of `lab up`. It leads to /dev/null if there is none. */
export const TERMINAL_FD = 3
const STDERR = 2

export interface LaunchPlan {
  /** Its machines have numbers for names until the engine has named them. */
  readonly topology: Topology
  /** The value of `--on`. */
  readonly on: string
  readonly request: EngineRequest
  /** UDP port of the tunnels on every machine; 0 lets each choose a free one. */
  readonly port: number
  readonly silenceMs: number
  /** The values of `--network`. */
  readonly networks: readonly string[]
  /** The Slurm job of `lab up`, if its machines are the lab's. */
  readonly job?: string | undefined
}

export interface LaunchResult {
  readonly result: 'up' | 'already'
  readonly roundTrips: readonly RoundTripBetween[]
  /** By machine. Like the round trips, it is empty for a lab that was up already. */
  readonly grants: readonly MachineGrant[]
}

/**
 * Brings a lab up on its machines: all of it or nothing.
 * @param signal - when aborted, the partial lab is removed and the call throws the signal's reason
 */
export async function launch(
  plan: LaunchPlan,
  report: (text: string) => void,
  signal: AbortSignal,
): Promise<LaunchResult> {
  signal.throwIfAborted()
  withholdDescriptors()
  const devNull = openSync('/dev/null', 'w')
  const child = spawn(process.execPath, [compiledFile('lab/launcher.js')], {
    detached: true,
    stdio: ['pipe', 'pipe', 'pipe', isatty(STDERR) ? STDERR : devNull],
  })
  closeSync(devNull)
  const [input, output, errors] = [child.stdin!, child.stdout!, child.stderr!]
  child.on('error', error => errors.destroy(error))
  const crash = text(errors).catch(String)
  const interrupt = (): void => void input.end()
  send(
    input.on('error', () => {}),
    plan,
  )
  signal.addEventListener('abort', interrupt)
  try {
    const result = await readTaskResult<LaunchResult>(output, report)
    if (result === undefined)
      throw new StackError('ERR_HOST', `the lab's launcher has died\n${await crash}`.trim())
    child.unref()
    return result
  } catch (error) {
    throw signal.aborted ? signal.reason : error
  } finally {
    signal.removeEventListener('abort', interrupt)
    for (const stream of [input, output, errors]) stream.destroy()
  }
}
