/** Frames from one process to another, in order, and the interface of their receiver. */

import { type Counters, declareCounters, plainCounters, SPLIT, TALLY } from '../base/counters.ts'
import type { Mblk } from '../streams/mblk/mblk.ts'

const COUNTERS = declareCounters({
  writes: TALLY,
  reads: TALLY,
  'frames-out': TALLY,
  'frames-in': TALLY,
  'bytes-out': TALLY,
  'bytes-in': TALLY,
  wakes: TALLY,
  'no-views': TALLY,
  'no-buffers': SPLIT,
})
type ChannelCounters = Counters<(typeof COUNTERS.names)[number]>
export const makeChannelCounters = (): ChannelCounters => plainCounters(COUNTERS)

/** High and low water marks of the send queue's cost, which set and clear {@link Channel.isFull}. */
export const CHANNEL_HIWAT = 1024 * 1024
export const CHANNEL_LOWAT = 256 * 1024
/** Water marks of queued text blocks, for {@link Channel.isTextFull}. */
export const TEXT_HIWAT = 1024 * 1024
export const TEXT_LOWAT = 256 * 1024
/** Most frames that may wait: a receiver that lets more pile up is not reading at all. */
export const WAITING_FRAMES_MAX = 65_536

/** Why a channel ended: the other process is gone, sent an invalid frame, or read nothing for too long. */
export type ChannelEnd = 'gone' | 'malformed' | 'overrun'

export interface ChannelUser {
  /**
   * @param mp - the body, consumed; null if it is empty
   * @returns false if the frame is invalid, which ends the channel
   */
  frame(stream: number, kind: number, detail: number, mp: Mblk | null): boolean
  /** Called when there is room again after {@link Channel.isFull} or {@link Channel.isTextFull}. */
  drained(): void
  /** Called once when the channel ends, unless it was ended by `close`. */
  down(end: ChannelEnd): void
}

export interface Channel {
  readonly counters: ChannelCounters
  /** Whether data frames should wait. Frames that open or end a stream are always accepted. */
  readonly isFull: boolean
  /** Whether too much text is queued. If so, stop reading requests that get a text reply. */
  readonly isTextFull: boolean
  /** Whether the other process ended in the middle of a frame. Valid once the channel has ended. */
  readonly isTruncated: boolean
  /** Bytes queued for sending, including headers. */
  readonly waitingBytes: number
  /** Queues a frame, to be sent by the next service call. @param mp - consumed: the body */
  send(stream: number, kind: number, detail: number, mp: Mblk | null): void
  /** Sends queued frames and reads incoming ones. This is the service procedure of the channel's stream. */
  serve(): void
  /** Makes {@link serve} check whether it can receive or send, for callers that cannot wait for the event loop. */
  recheck(): void
  /**
   * Stops or resumes receiving, so that the sender has to wait. A paused channel still detects that the other process
   * ended.
   */
  pause(on: boolean): void
  /** Sets whether the channel keeps the process running. */
  ref(on: boolean): void
  /** Tries once to send the queued frames, then frees them. */
  close(): void
}
