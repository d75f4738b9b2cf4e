/** Positions of a packet's fields in the array of words that rules read, and the values of some of them. */

export const F_NF_PROTOCOL = 0
export const F_ETHER_TYPE = 1
export const F_PROTOCOL = 2
export const F_SOURCE_PORT = 3
export const F_DESTINATION_PORT = 4
export const F_TCP_FLAGS = 5
export const F_ICMP_TYPE = 6
export const F_ICMP_CODE = 7
export const F_CT_STATE = 8
export const F_CT_DIRECTION = 9
export const F_PACKET_TYPE = 10
/** Addresses and names of links take four words each. An IPv4 address is in the last of them. */
export const F_SOURCE = 11
export const F_DESTINATION = 15
export const F_IN_LINK = 19
export const F_OUT_LINK = 23
/** Fields from here on differ between the packets of a connection, so verdicts that depend on them are not cached. */
export const F_VOLATILE = 27
export const F_LENGTH = 27
export const F_PAYLOAD_LENGTH = 28
export const F_HOP_LIMIT = 29
export const F_DSCP = 30
export const F_NEXT_HEADER = 31
/** Two words that always hold 4 and 6: a rule names the version together with its family. */
export const F_VERSIONS = 32
export const FIELD_WORDS = 34

export const NF_IPV4 = 2
export const NF_IPV6 = 10

export const CT_INVALID = 1
export const CT_ESTABLISHED = 2
export const CT_RELATED = 4
export const CT_NEW = 8
export const CT_UNTRACKED = 64

export const TO_HOST = 0
export const TO_BROADCAST = 1
export const TO_MULTICAST = 2

/** Flipping this bit makes signed comparisons order words as unsigned numbers. */
export const SIGN = 1 << 31
/** Longest key of a set, in words. */
export const KEY_WORDS_MAX = 16

/** The name of a link as four words, padded with zeros. */
export function linkNameWords(name: string): Int32Array {
  const words = new Int32Array(4)
  for (let i = 0; i < Math.min(name.length, 16); i++)
    words[i >> 2]! |= (name.charCodeAt(i) & 0xff) << (24 - 8 * (i & 3))
  return words
}
