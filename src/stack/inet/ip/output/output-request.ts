/** The fields for an outgoing packet's IP header. One instance is reused for all packets. */
export class OutputRequest {
  family = 4
  protocol = 0
  /** Outgoing interface, or 0 to let routing choose. */
  scope = 0
  remote0 = 0
  remote1 = 0
  remote2 = 0
  remote3 = 0
  /** The source; all zero until it is chosen. */
  local0 = 0
  local1 = 0
  local2 = 0
  local3 = 0
  hopLimit = 0
  trafficClass = 0
  /** Payload size in bytes, and the size of its largest part that is sent as one packet. */
  payloadBytes = 0
  largestBytes = 0
  segments = 1
  mtu = 0
  /** `UD_*` bits. */
  flags = 0
  /** As `Mblk.nextHop`. */
  nextHop = 0
  /** IPv4 identification for an unfragmented packet. */
  id = 0
}
