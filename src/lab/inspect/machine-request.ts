/**
 * Requests to one machine of a lab, which the internal command `lab-machine` answers there. The request is its stdin,
 * and the answer is the last line of its stderr, which leaves stdout free for a capture. Both sides have the same
 * version of Putnext, or the lab would not be up.
 */

import { Readable } from 'node:stream'
import { StackError } from '../../stack/base/errors.ts'
import { deserializeStackError, type SerializedError } from '../../stack/base/serialized-error.ts'
import type { CaptureTotals } from '../../stack/module/capture/capture-recording.ts'
import type { RecordingOptions } from '../capture/recording.ts'
import type { FaultState } from '../file/events/differences.ts'
import { type ByteSink, collector, runOnMachine } from '../machines/client.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import type { LabEvent } from '../topology/topology.ts'
import type { Reached } from './all-pairs.ts'
import type { LabStatus } from './status.ts'

export type MachineRequest =
  | { readonly kind: 'status' }
  | { readonly kind: 'faults' }
  | { readonly kind: 'apply'; readonly event: LabEvent }
  | { readonly kind: 'ping'; readonly stopped: readonly string[]; readonly sample: number | null }
  | { readonly kind: 'capture'; readonly node: string; readonly options: RecordingOptions }

export interface MachineResults {
  readonly status: LabStatus
  readonly faults: FaultState
  readonly apply: [before: FaultState, after: FaultState]
  readonly ping: Reached[]
  readonly capture: CaptureTotals
}

export type MachineAnswer<Result> = { readonly result: Result } | { readonly error: SerializedError }

/** @throws StackError of the machine, or of the way to it */
export async function askMachine<Request extends MachineRequest>(
  directory: LabDirectory,
  machine: number,
  request: Request,
  signal?: AbortSignal,
  stdout?: ByteSink,
): Promise<MachineResults[Request['kind']]> {
  const chunks: Buffer[] = []
  const stdin = Readable.from([Buffer.from(JSON.stringify(request))])
  const streams = { stdin, stdout, stderr: collector(chunks), signal }
  const exitCode = await runOnMachine(directory, machine, ['lab-machine', directory.lab], streams)
  const text = Buffer.concat(chunks).toString().trimEnd()
  if (exitCode !== 0) {
    signal?.throwIfAborted()
    throw new StackError('ERR_HOST', `putnext ended with exit code ${exitCode} on a machine: ${text}`)
  }
  const answer: MachineAnswer<MachineResults[Request['kind']]> = JSON.parse(
    text.slice(text.lastIndexOf('\n') + 1),
  )
  if ('result' in answer) return answer.result
  signal?.throwIfAborted()
  throw deserializeStackError(answer.error)
}
