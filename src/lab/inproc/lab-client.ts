/** The client of a single-process lab's control port (`lab-port.ts`). */

import { ControlClient } from '../../node/control/client.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { unreadVerdict } from '../../stack/base/verdict-rules.ts'
import type { FaultState } from '../file/events/differences.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import type { WireStatus } from './wire-faults.ts'

/** Name used for a single-process lab's process and its socket. */
export const WHOLE_LAB = '(lab)'
/** Timeout in ms. Long, because a node that stops gracefully waits for its peers. */
const REPLY_TIMEOUT_MS = 60_000

interface LabTimeouts {
  readonly answerMs?: number
  /** Ends the wait for a lab that is silent. */
  readonly signal?: AbortSignal
}

/**
 * @param event - an event to execute; omit to only query
 * @returns the resulting state of the wires
 * @throws StackError from the lab
 */
export async function queryLab(
  directory: LabDirectory,
  event?: string,
  { answerMs, signal }: LabTimeouts = {},
): Promise<WireStatus & { readonly state: FaultState }> {
  signal?.throwIfAborted()
  const client = labClient(directory, answerMs)
  return await (signal ? client.interruptedBy(signal) : client).json('POST', '/', event)
}

/**
 * The port also has `GET /verdict`, `GET /watch`, `POST /pace` with a number, and `POST /look` with a node whose
 * plumbing is wanted.
 * `POST /watch` is a watch without packets.
 */
export const labClient = (directory: LabDirectory, timeoutMs = REPLY_TIMEOUT_MS): ControlClient =>
  new ControlClient(directory.socket(WHOLE_LAB), timeoutMs)

export const queryInprocVerdict = (directory: LabDirectory, timeoutMs?: number): Promise<Verdict> =>
  labClient(directory, timeoutMs)
    .verdict()
    .catch(() => unreadVerdict(Date.now()))
