/** DNS messages: to read and write them, and to ask servers. */
export { appendOpt } from './edns.ts'
export type { ServerAddress } from './exchange.ts'
export { Forwarder } from './forwarder.ts'
export { findTexts } from './queries.ts'
export { DnsQuestion, LOWER } from './question.ts'
export { DnsStreams } from './streams.ts'
export { type DnsRecord, DnsWriter } from './writer.ts'
