/** A snapshot of a connection, in the manner of Linux's TCP_INFO. */

import { stateName } from '../../transport/states.ts'
import { CA_NAMES, type TcpInfo } from '../../transport/tcp-info.ts'
import { DUP_THRESHOLD } from './recover/rack.ts'
import { backedOffRto } from './recover/rtt.ts'
import { pacingRate } from './send/pacing.ts'
import { F_APP_LIMITED, F_ECN, F_REORDERING, F_SACK, F_TIMESTAMPS, type Tcb } from './tcb.ts'
import type { Tcp } from './tcp.ts'

const NONE = 0x7fffffff

export function tcpInfo(tcp: Tcp, tcb: Tcb): TcpInfo {
  const { flight, flags } = tcb
  const board = flight?.board
  const unackedBytes = (tcb.sndNxt - tcb.sndUna) | 0
  return {
    state: stateName(tcb.state),
    caState: CA_NAMES[flight?.caState ?? 0]!,
    congestion: tcb.settings.congestion,
    timestamps: (flags & F_TIMESTAMPS) !== 0,
    sack: (flags & F_SACK) !== 0,
    ecn: (flags & F_ECN) !== 0,
    sndScale: tcb.sndScale,
    rcvScale: tcb.rcvScale,
    appLimited: (flags & F_APP_LIMITED) !== 0,
    rtoMs: backedOffRto(tcp, tcb),
    srttUs: tcb.srtt,
    rttvarUs: tcb.rttvar,
    minRttUs: tcb.minRtt,
    backoff: tcb.backoff,
    probes: tcb.probes,
    retransmits: flight?.retransmits ?? 0,
    sndMss: tcb.sndMss,
    rcvMss: tcb.rcvMss,
    pathMtu: tcb.pathMtu,
    cwndBytes: tcb.cwnd,
    cwnd: Math.floor(tcb.cwnd / tcb.sndMss),
    ssthreshBytes: tcb.ssthresh,
    ssthresh: tcb.ssthresh === NONE ? NONE : Math.floor(tcb.ssthresh / tcb.sndMss),
    unacked: board?.segments ?? 0,
    sacked: board === undefined ? 0 : board.sackedSegments + (flight?.duplicateAcks ?? 0),
    lost: board?.lostSegments ?? 0,
    retrans: board?.retransmittedSegments ?? 0,
    unackedBytes,
    notSentBytes: flight === null ? 0 : Math.max(0, flight.queue.bytes - unackedBytes),
    reordering:
      (flags & F_REORDERING) !== 0 ? Math.max(DUP_THRESHOLD + 1, board?.sackedSegments ?? 0) : DUP_THRESHOLD,
    pacingRate: pacingRate(tcp, tcb),
    sndWnd: tcb.sndWnd,
    rcvWnd: Math.max(0, (tcb.rcvAdv - tcb.rcvNxt) | 0),
    sndBuf: tcb.sndBuf,
    rcvBuf: tcb.rcvBuf,
    lastDataSentMs: tcp.clockMs - tcb.lastOutAt,
    lastReceivedMs: tcp.clockMs - tcb.lastInAt,
  }
}
