/** Processes selective acknowledgments (RFC 2018, 2883, 6675). */

import { TCP_SETTINGS } from '../../../transport/settings.ts'
import type { Segment } from '../segment.ts'
import type { Flight } from '../send/flight.ts'
import { F_REORDERING, type Tcb } from '../tcb.ts'
import type { Tcp } from '../tcp.ts'
import type { AckResult } from './ack-result.ts'
import { rackDelivered, rackDsack } from './rack.ts'
import { SACKED } from './scoreboard.ts'
import { undoDsack } from './undo.ts'

/**
 * Maximum records per connection. Beyond it, a SACK no longer splits records and marks only whole ones
 * (CVE-2019-11478). It grows with `reassemblySegments`, the bound for the same segments at a receiver.
 */
const RECORDS_MAX = 8_192

/**
 * Processes the SACK blocks of an ACK, at most four. Anything outside the data in flight is ignored.
 * @param flight - with the cumulative acknowledgment already applied
 */
export function processSack(tcp: Tcp, tcb: Tcb, flight: Flight, seg: Segment, result: AckResult): void {
  const { sack } = seg
  const { counters } = tcp
  let first = 0
  if (isDsack(seg)) {
    first = 1
    const length = (sack[1]! - sack[0]!) | 0
    // Ignore a forged D-SACK for bytes that were never sent.
    if (length <= 0 || ((sack[1]! - tcb.sndNxt) | 0) > 0 || ((tcb.sndUna - sack[0]!) | 0) > tcb.sndWndMax) {
      counters['sack-blocks-invalid']++
    } else {
      counters['dsack-in']++
      const wasResent = undoDsack(tcb, flight, sack[0]!, sack[1]!)
      if (!wasResent && flight.resent.mayHaveDropped(sack[0]!)) tcp.shortages['resent-forgotten']++
      result.dsack = wasResent && flight.duplicatePersist === 0
      // On a path that both duplicates and reorders, the reordering window must still grow.
      if (result.dsack || (wasResent && (tcb.flags & F_REORDERING) !== 0)) rackDsack(tcb, flight)
    }
  }
  for (let i = first; i < seg.sackCount; i++) {
    const left = sack[2 * i]!
    const right = sack[2 * i + 1]!
    if (((right - tcb.sndUna) | 0) <= 0) continue
    const valid =
      ((right - left) | 0) > 0 && ((left - tcb.sndUna) | 0) >= 0 && ((right - tcb.sndNxt) | 0) <= 0
    if (valid) processSackBlock(tcp, tcb, flight, left, right, result)
    else counters['sack-blocks-invalid']++
  }
}

/** RFC 2883 §4: the first block reports a duplicate if it lies below the ACK, or inside the second. */
function isDsack(seg: Segment): boolean {
  const { sack } = seg
  if (((sack[1]! - seg.ack) | 0) <= 0) return true
  if (seg.sackCount < 2) return false
  return ((sack[0]! - sack[2]!) | 0) >= 0 && ((sack[1]! - sack[3]!) | 0) <= 0
}

function processSackBlock(
  tcp: Tcp,
  tcb: Tcb,
  flight: Flight,
  left: number,
  right: number,
  result: AckResult,
): void {
  const { board } = flight
  let i = board.find(left)
  if (i === board.count) return
  i = splitAtLeftEdge(tcp, flight, i, left)
  const from = i
  for (; i < board.count; i++) {
    const slot = board.slot(i)
    const seq = board.seq(slot)
    if (((seq - right) | 0) >= 0) break
    const flags = board.flags(slot)
    if ((flags & SACKED) !== 0) continue
    const end = board.end(slot)
    if (((end - right) | 0) > 0 && !splitAtRightEdge(tcp, flight, i, (right - seq) | 0)) break
    const bytes = board.bytes(slot)
    result.delivered += bytes
    result.sacked += bytes
    rackDelivered(tcp, tcb, flight, result, board.xmitUs(slot), board.end(slot), flags)
    board.rate?.onDelivered(slot)
    board.markSacked(slot)
  }
  if (i > from) board.joinSacked(from, i)
}

function maySplit(tcp: Tcp, { board }: Flight): boolean {
  const scale = Math.max(1, tcp.settings.reassemblySegments / TCP_SETTINGS.reassemblySegments)
  if (board.count < scale * RECORDS_MAX) return true
  tcp.shortages['sack-records-full']++
  return false
}

/**
 * Handles a SACK block that starts inside a record, by splitting at the next segment boundary.
 * @returns index of the first record that lies entirely within the block
 */
function splitAtLeftEdge(tcp: Tcp, flight: Flight, index: number, left: number): number {
  const { board } = flight
  const slot = board.slot(index)
  const seq = board.seq(slot)
  const inside = (left - seq) | 0
  if (inside <= 0) return index
  if ((board.flags(slot) & SACKED) !== 0) return index + 1
  const mss = board.mss(slot)
  const cut = Math.ceil(inside / mss) * mss
  if (cut < board.payloadBytes(slot) && maySplit(tcp, flight)) board.split(index, (seq + cut) | 0)
  return index + 1
}

/**
 * Handles a SACK block that ends inside a record, by splitting after the last whole segment or before the FIN.
 * @returns false if the block covers no whole segment
 */
function splitAtRightEdge(tcp: Tcp, flight: Flight, index: number, inside: number): boolean {
  const { board } = flight
  const slot = board.slot(index)
  const cut = inside === board.payloadBytes(slot) ? inside : inside - (inside % board.mss(slot))
  if (cut === 0 || !maySplit(tcp, flight)) return false
  board.split(index, (board.seq(slot) + cut) | 0)
  return true
}
