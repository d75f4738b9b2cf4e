/** The packet that an ICMP error is about. */

/** Fields of the packet that an error quotes; one record is reused for all. */
export class Quote {
  family = 4
  protocol = 0
  /** Size in bytes of the packet that caused the error. */
  size = 0
  /** False if no transport can be notified: for a later fragment, and for IP's own packets, such as an echo reply. */
  hasSender = true
  localPort = 0
  remotePort = 0
  /** Bytes from its IP header to the ports. */
  headerBytes = 0
  /** The TCP sequence number; 0 for other protocols. */
  sequence = 0
  local0 = 0
  local1 = 0
  local2 = 0
  local3 = 0
  remote0 = 0
  remote1 = 0
  remote2 = 0
  remote3 = 0
}
