/** The measurements that both sides exchange at the end of a test. */
import * as v from 'valibot'

export interface StreamResult {
  /** The stream's number, see `streamNumber`. */
  readonly number: number
  readonly bytes: number
  /** -1 if this side does not know. */
  readonly retransmits: number
  readonly seconds: number
  /** For UDP: jitter in seconds, lost packets, and total packets, all since the warm-up. */
  readonly jitter: number
  readonly errors: number
  readonly packets: number
  /** For UDP: the packets of the warm-up. An old iperf3 does not report them, and has them in the figures above. */
  readonly omittedPackets?: number
  /** For UDP, and not on the wire, like the next. */
  readonly outOfOrder?: number
  readonly datagramBytes?: number
}

export interface SideResults {
  /** CPU usage, in percent of one processor. */
  readonly cpu: { readonly total: number; readonly user: number; readonly system: number }
  /** Whether this side sends and can report retransmission counts. */
  readonly hasRetransmits: boolean
  readonly congestion: string
  readonly streams: readonly StreamResult[]
  /** A server's own report, if the client asked for it. */
  readonly output?: string
}

const number = v.optional(v.number(), 0)

const wireSchema = v.looseObject({
  cpu_util_total: number,
  cpu_util_user: number,
  cpu_util_system: number,
  sender_has_retransmits: v.optional(v.number(), -1),
  congestion_used: v.optional(v.string(), ''),
  server_output_text: v.optional(v.string()),
  server_output_json: v.optional(v.unknown()),
  streams: v.pipe(
    v.array(
      v.looseObject({
        id: v.number(),
        bytes: v.number(),
        retransmits: v.optional(v.number(), -1),
        jitter: number,
        errors: number,
        omitted_errors: number,
        packets: number,
        omitted_packets: v.optional(v.number()),
        start_time: number,
        end_time: number,
      }),
    ),
    v.maxLength(1_024),
  ),
})

/** iperf3 writes -1 as an unsigned number of 64 bits. */
const signed = (value: number): number => (value > Number.MAX_SAFE_INTEGER || value < 0 ? -1 : value)

/** @returns null if the document is invalid */
export function readResults(value: unknown): SideResults | null {
  const result = v.safeParse(wireSchema, value)
  if (!result.success) return null
  const wire = result.output
  const output = wire.server_output_text ?? JSON.stringify(wire.server_output_json, null, 2)
  return {
    cpu: { total: wire.cpu_util_total, user: wire.cpu_util_user, system: wire.cpu_util_system },
    hasRetransmits: wire.sender_has_retransmits === 1,
    congestion: wire.congestion_used,
    streams: wire.streams.map(stream => ({
      number: stream.id,
      bytes: stream.bytes,
      retransmits: signed(stream.retransmits),
      seconds: stream.end_time - stream.start_time,
      jitter: stream.jitter,
      errors: stream.errors - Math.max(0, stream.omitted_errors),
      packets: stream.packets - (stream.omitted_packets ?? 0),
      ...(stream.omitted_packets === undefined ? {} : { omittedPackets: stream.omitted_packets }),
    })),
    ...(output === undefined ? {} : { output }),
  }
}

export function wireResults(results: SideResults): Record<string, unknown> {
  const { cpu, hasRetransmits, congestion, streams, output } = results
  return {
    cpu_util_total: cpu.total,
    cpu_util_user: cpu.user,
    cpu_util_system: cpu.system,
    // Send 0 or 1, never -1: iperf3 treats -1 as true, and would print the unknown count as 4294967295.
    sender_has_retransmits: Number(hasRetransmits),
    congestion_used: congestion,
    ...(output === undefined ? {} : { server_output_text: output }),
    streams: streams.map(stream => ({
      id: stream.number,
      bytes: stream.bytes,
      retransmits: stream.retransmits,
      jitter: stream.jitter,
      errors: stream.errors,
      // Every iperf3 subtracts the packets of the warm-up, but only newer ones its errors, so those are left out here.
      // Without the two keys, a newer one takes everything as warm-up, and reports no loss.
      packets: stream.packets + (stream.omittedPackets ?? 0),
      ...(stream.omittedPackets === undefined
        ? {}
        : { omitted_errors: 0, omitted_packets: stream.omittedPackets }),
      start_time: 0,
      end_time: stream.seconds,
    })),
  }
}
