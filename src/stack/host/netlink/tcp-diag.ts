/** Samples the kernel's TCP connections, as `ss -ti` does. @see sock_diag(7), struct tcp_info in linux/tcp.h */
import { addressText } from '../../base/address/address.ts'
import type { TcpSample, TcpSamples } from '../../base/tcp-sample.ts'
import type { Shim } from '../shim.ts'
import * as netlink from './netlink.ts'
import { LITTLE_ENDIAN } from './netlink.ts'
import { listSockets } from './socket-diag.ts'

/** The older request, which lists both families in one walk through the kernel's table. */
const TCPDIAG_GETSOCK = 18
const [REQUEST_BYTES, MESSAGE_BYTES] = [60, 72]
const [INFO, VEGASINFO, CONG, SKMEMINFO, BBRINFO] = [2, 3, 4, 7, 16]
const AF_INET = 2
/** BBR's pacing gain is above this only at its start, in 1/256. */
const BBR_STARTUP_GAIN = 512
/** The states that are listed, by Linux's numbers. */
const STATES: Readonly<Record<number, string>> = {
  1: 'ESTABLISHED',
  2: 'SYN-SENT',
  4: 'FIN-WAIT-1',
  5: 'FIN-WAIT-2',
  8: 'CLOSE-WAIT',
  9: 'LAST-ACK',
  11: 'CLOSING',
}
/** Number of connections after which a list ends. */
const LISTED_MAX = 4_096

const toBitmask = (numbers: readonly number[]): number => numbers.reduce((bits, one) => bits | (1 << one), 0)
const REQUEST = new netlink.NetlinkWriter(TCPDIAG_GETSOCK, netlink.NLM_F_DUMP, 1)
  .fixed(REQUEST_BYTES, (view, at) => {
    // BBR answers the request for VEGASINFO.
    view.setUint8(at + 3, toBitmask([INFO, VEGASINFO, CONG, SKMEMINFO]) >> 1)
    view.setUint32(at + 52, toBitmask(Object.keys(STATES).map(Number)), LITTLE_ENDIAN)
  })
  .finish()

/** @param namespace - path of a network namespace; '' for the own one @throws StackError */
export function kernelConnections(shim: Shim, namespace: string): TcpSamples {
  const samples: TcpSample[] = []
  for (const body of listSockets(shim, namespace, REQUEST, "list the kernel's TCP connections")) {
    if (samples.length === LISTED_MAX) return { samples, isPartial: true }
    const attributes = netlink.parseAttributes(body, MESSAGE_BYTES)
    if (attributes.has(INFO)) samples.push(parseSample(body, attributes))
  }
  return { samples, isPartial: false }
}

/** A mapped IPv4 address is written as its peer writes it. */
function formatEndpoint(body: DataView, portAt: number, addressAt: number): string {
  const bytes = new Uint8Array(
    body.buffer,
    body.byteOffset + addressAt,
    body.getUint8(0) === AF_INET ? 4 : 16,
  )
  const isMapped = body.getBigUint64(addressAt) === 0n && body.getUint32(addressAt + 8) === 0xffff
  const address = addressText(isMapped ? bytes.subarray(12) : bytes)
  return `${address.includes(':') ? `[${address}]` : address}:${body.getUint16(portAt)}`
}

function parseSample(body: DataView, attributes: netlink.NetlinkAttributes): TcpSample {
  return kernelSample({
    ...{ local: formatEndpoint(body, 4, 8), remote: formatEndpoint(body, 6, 24) },
    ...{ info: attributes.get(INFO)!, memory: attributes.get(SKMEMINFO), bbr: attributes.get(BBRINFO) },
    congestion: netlink.attributeString(attributes.get(CONG)),
    unread: body.getUint32(56, LITTLE_ENDIAN),
    queued: body.getUint32(60, LITTLE_ENDIAN),
  })
}

interface KernelSocketInfo extends Pick<TcpSample, 'local' | 'remote' | 'congestion' | 'unread'> {
  /** struct tcp_info, the array SK_MEMINFO, and struct tcp_bbr_info. */
  readonly info: DataView
  readonly memory: DataView | undefined
  readonly bbr: DataView | undefined
  /** Written bytes that are not acknowledged. */
  readonly queued: number
}

export function kernelSample(socket: KernelSocketInfo): TcpSample {
  const { local, remote, congestion, unread, info, memory, bbr, queued } = socket
  // An older kernel's structures end earlier.
  const u32 = (view: DataView | undefined, at: number): number =>
    view !== undefined && at < view.byteLength ? view.getUint32(at, LITTLE_ENDIAN) : 0
  const ifSet = (value: number): number => (value < 0x7fffffff ? value : 0)
  const [mss, ssthresh, cwnd, unsent] = [u32(info, 16), u32(info, 76), u32(info, 80), u32(info, 144)]
  const acked = Number(info.getBigUint64(120, LITTLE_ENDIAN))
  return {
    local,
    remote,
    owner: 'kernel',
    state: STATES[info.getUint8(0)] ?? 'CLOSED',
    congestion,
    isSlowStart: bbr === undefined ? cwnd < ssthresh : u32(bbr, 12) > BBR_STARTUP_GAIN,
    mss,
    cwnd: cwnd * mss,
    ssthresh: ifSet(ssthresh) * mss,
    peerWindow: u32(info, 228),
    ownWindow: u32(info, 232),
    rttUs: u32(info, 68),
    minRttUs: ifSet(u32(info, 148)),
    sent: acked + Math.max(0, queued - unsent),
    acked,
    received: Number(info.getBigUint64(128, LITTLE_ENDIAN)),
    sinceSentUs: u32(info, 44) * 1_000,
    retransmits: u32(info, 100),
    backoff: Math.max(info.getUint8(2), info.getUint8(4)),
    sacked: u32(info, 28) * mss,
    unsent,
    unread,
    // As in sk_stream_is_writeable: less is free than half of the queued memory.
    isBufferFull: 1.5 * u32(memory, 20) > u32(memory, 12),
  }
}
