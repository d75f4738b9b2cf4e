/** HTTP/2, as far as gRPC needs it. */
export { encodeHeaders } from './header-encoder.ts'
export type { HeaderField } from './header-table.ts'
export { http2Field } from './malformed.ts'
export { Http2OverTcp } from './over-tcp.ts'
export type { Http2Stream } from './stream.ts'
