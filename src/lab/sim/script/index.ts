/** Scripts that play the peer of a TCP, packet by packet. */
export { COMMANDS } from './commands.ts'
export { decodePacket } from './packet-decode.ts'
export { encodePacket } from './packet-encode.ts'
export * from './packet-fields.ts'
export { LINE_MAX, Session } from './session.ts'
