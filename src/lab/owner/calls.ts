/** The calls that run in a lab's owner. Each takes an `OwnerContext` and one JSON value, and returns a JSON value. */

import type { Duplex } from 'node:stream'
import { StackError } from '../../stack/base/errors.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import type { CaptureTotals } from '../../stack/module/capture/capture-recording.ts'
import type { PacketRecorder, RecordingOptions } from '../capture/recording.ts'
import { unknownNames } from '../file/events/workload-names.ts'
import type { LabStatus } from '../inspect/status.ts'
import type { LabCaller, LabHandle } from '../kinds/lab-handle.ts'
import { namedNode } from '../kinds/lab-nodes.ts'
import { readFault } from '../kinds/read-fault.ts'
import type { PlayedReports } from '../play/play.ts'
import type { LabEvent } from '../topology/topology.ts'

export interface OwnerContext {
  /** The owner is in the lab's user namespace already, so `enter` never runs it again. */
  readonly lab: LabHandle
  /** For the methods of {@link lab}. It has {@link signal}, and discards all output. */
  readonly caller: LabCaller
  /** Aborted if the caller aborts or stops the call, if it dies, and before the lab ends. */
  readonly signal: AbortSignal
  /** Claims the other end of a stream from `OwnerClient.openStream`. The call has to end or destroy it. */
  stream(id: number): Duplex
  /** Sends a JSON value to the caller's `onNotice`. */
  notify(update: unknown): void
}

export async function fault({ lab, caller }: OwnerContext, words: string): Promise<void> {
  const event = readFault(lab.features, words, lab.topology)
  if (event.event.forMs !== undefined && !(await lab.accepts(event.event)))
    throw new StackError('ERR_NOT_SUPPORTED', `"${words}": in real time, only play() takes "for="`, {
      hint: "or leave it out, and undo the fault with fault('reset')",
    })
  if (!(await lab.accepts(event.event)))
    throw new StackError(
      'ERR_NOT_SUPPORTED',
      `"${words}" is no fault of a lab in mode ${lab.topology.mode}`,
      {
        hint: 'play() plays ping, iperf, flows and "for="; the other events need the mode sim',
      },
    )
  await lab.apply(event, caller)
  lab.noteFault(event.event)
}

export async function status({ lab, caller }: OwnerContext, _: null): Promise<LabStatus> {
  const found = await lab.status(caller)
  if ('nodes' in found) return found
  throw new StackError('ERR_HANGUP', `the lab ${lab.name}: ${found.problem}`)
}

export const verdict = ({ lab }: OwnerContext, _: null): Promise<Verdict> => lab.verdict()

export async function play(
  { lab, signal }: OwnerContext,
  events: readonly LabEvent[],
): Promise<PlayedReports> {
  const unknown = (await unknownNames(lab.features, { ...lab.topology, events })).find(Boolean)
  if (unknown) throw new StackError('ERR_BAD_ARGUMENT', unknown)
  const reports = await lab.play(events, signal)
  // The reports of an interrupted play are incomplete.
  signal.throwIfAborted()
  return reports
}

interface CaptureCall {
  readonly node: string
  readonly options: RecordingOptions
  /** The stream that takes the pcapng file. */
  readonly id: number
}

/** `started` comes once packets are recorded. */
export type CaptureNotice = 'started' | { readonly warning: string }

/** A kernel's interfaces can be tapped only in the lab's user namespace. */
export async function capture(
  { lab, caller, signal, stream, notify }: OwnerContext,
  { node, options, id }: CaptureCall,
): Promise<CaptureTotals> {
  const { nodeRecorder } = await import('../kinds/node-recorder.ts')
  const sink = stream(id)
  try {
    namedNode(lab, node)
    const record = (await nodeRecorder(lab, node, options, caller)) as PacketRecorder
    const warn = (warning: string): void => notify({ warning } satisfies CaptureNotice)
    return await record(sink, signal, () => notify('started' satisfies CaptureNotice), warn)
  } finally {
    sink.end()
  }
}
