/**
 * The message `STATE`, in which a relay reports for each tunnel how many frames it has sent, and if its end is up. A
 * relay repeats the report, so a lost one does no lasting harm.
 *
 *     number of the report (8); then for each tunnel: id (4), up (1), frames sent (8)
 */
import { CHUNK_BYTES } from './format.ts'

const [HEADER_BYTES, ENTRY_BYTES, AT_UP, AT_SENT] = [8, 13, 4, 5]
/** Most tunnels in one message, which then needs only one datagram. */
export const STATES_MAX = Math.floor((CHUNK_BYTES - HEADER_BYTES) / ENTRY_BYTES)

export interface TunnelState {
  readonly id: number
  readonly isUp: boolean
  readonly sent: number
}

/** @returns the length of the message, which begins at offset 0 */
export function writeStates(view: DataView, report: number, states: readonly TunnelState[]): number {
  view.setFloat64(0, report, true)
  let at = HEADER_BYTES
  for (const { id, isUp, sent } of states) {
    view.setInt32(at, id, true)
    view.setUint8(at + AT_UP, Number(isUp))
    view.setFloat64(at + AT_SENT, sent, true)
    at += ENTRY_BYTES
  }
  return at
}

export function readStates(view: DataView, start: number, length: number): [report: number, TunnelState[]] {
  const states: TunnelState[] = []
  for (let at = start + HEADER_BYTES; at + ENTRY_BYTES <= start + length; at += ENTRY_BYTES) {
    const isUp = view.getUint8(at + AT_UP) === 1
    states.push({ id: view.getInt32(at, true), isUp, sent: view.getFloat64(at + AT_SENT, true) })
  }
  return [view.getFloat64(start, true), states]
}
