/**
 * Constants of Ethernet, IP, TCP and UDP that several folders need. Sizes are in bytes. A field's constant is its
 * offset from the start of its header. `inet/wire` parses and writes the headers.
 */

// Ethernet (RFC 894, RFC 2464) and ARP (RFC 826).
export const ETHERNET_HEADER_SIZE = 14
/** EtherType of a frame that carries IPv4. */
export const ETHERTYPE_IPV4 = 0x0800
/** EtherType of a frame that carries ARP. */
export const ETHERTYPE_ARP = 0x0806
/** EtherType of a frame that carries IPv6. */
export const ETHERTYPE_IPV6 = 0x86dd
export const ARP_REQUEST = 1
export const ARP_REPLY = 2

/** Largest IP packet; for IPv6, largest payload. */
export const PACKET_BYTES_MAX = 65_535
/** Smallest MTU: every link carries packets of this size (RFC 791). */
export const MTU_MIN = 68
/** Smallest MTU of a link for IPv6 (RFC 8200 §5). */
export const IPV6_MTU_MIN = 1_280
export const MTU_DEFAULT = 1_500
export const MTU_MAX = PACKET_BYTES_MAX

// Protocol numbers, and those of IPv6 extension headers.
/** IP protocol number of ICMP for IPv4. */
export const IPPROTO_ICMP = 1
export const IPPROTO_IGMP = 2
/** IP protocol number of TCP. */
export const IPPROTO_TCP = 6
/** IP protocol number of UDP. */
export const IPPROTO_UDP = 17
/** IP protocol number of GRE. */
export const IPPROTO_GRE = 47
/** IP protocol number of ICMP for IPv6. */
export const IPPROTO_ICMPV6 = 58
export const IPPROTO_SCTP = 132
export const NH_HOP_BY_HOP = 0
export const NH_ROUTING = 43
export const NH_FRAGMENT = 44
export const NH_AUTHENTICATION = 51
export const NH_NONE = 59
export const NH_DESTINATION = 60

// IPv4 (RFC 791 §3.1).
export const IPV4_HEADER_SIZE = 20
export const IPV4_TYPE_OF_SERVICE = 1
export const IPV4_TOTAL_LENGTH = 2
export const IPV4_IDENTIFICATION = 4
export const IPV4_FRAGMENT = 6
export const IPV4_PROTOCOL = 9
export const IPV4_CHECKSUM = 10
export const IPV4_SOURCE = 12
export const IPV4_DESTINATION = 16
/** Bits of the fragment field. */
export const IPV4_DF = 0x4000
export const IPV4_MF = 0x2000
export const IPV4_OFFSET_MASK = 0x1fff

// IPv6 (RFC 8200 §3) and its fragment header (§4.5).
export const IPV6_HEADER_SIZE = 40
export const IPV6_PAYLOAD_LENGTH = 4
export const IPV6_NEXT_HEADER = 6
export const IPV6_SOURCE = 8
export const IPV6_DESTINATION = 24
export const FRAGMENT_HEADER_SIZE = 8
export const FRAGMENT_OFFSET = 2
export const FRAGMENT_IDENTIFICATION = 4
export const FRAGMENT_OFFSET_MASK = 0xfff8
export const FRAGMENT_MORE = 1

/** Congestion Experienced, in the two ECN bits of either header (RFC 3168 §5). */
export const ECN_CE = 3

// ICMP, and the types of neighbour discovery (RFC 4861).
export const ICMP_HEADER_SIZE = 8
export const NDP_SOLICITATION = 135
export const NDP_ADVERTISEMENT = 136

// TCP (RFC 9293 §3.1).
export const TCP_HEADER_SIZE = 20
export const TCP_SEQUENCE = 4
export const TCP_DATA_OFFSET = 12
export const TCP_FLAGS = 13
export const TCP_CSUM_OFFSET = 16
/** TCP flag: the sender has no more data. */
export const FIN = 0x01
/** TCP flag: opens a connection. */
export const SYN = 0x02
/** TCP flag: resets the connection. */
export const RST = 0x04
/** TCP flag: the data should reach the program without waiting for more. */
export const PSH = 0x08
/** TCP flag: the acknowledgment number is valid. */
export const ACK = 0x10
/** TCP flag: the urgent pointer is valid. */
export const URG = 0x20
/** TCP flag: echoes an ECN mark, or negotiates ECN in a SYN (RFC 3168). */
export const ECE = 0x40
/** TCP flag: the sender has reduced its congestion window (RFC 3168). */
export const CWR = 0x80

// UDP (RFC 768).
export const UDP_HEADER_SIZE = 8
export const UDP_LENGTH = 4
export const UDP_CSUM_OFFSET = 6
/** Most datagrams in one super-datagram, as in Linux (UDP_MAX_SEGMENTS). */
export const UDP_SEGMENTS_MAX = 128
/** Most datagrams in an outgoing super-datagram. Every kernel with this offload accepts that many. */
export const UDP_SEGMENTS_OUT_MAX = 64
