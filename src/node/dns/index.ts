/** DNS messages: to read and write them, and to ask servers. */
export { appendOpt, withOpt } from './edns.ts'
export { askServers, type Inquiry, type ServerAddress } from './exchange.ts'
export { findTexts } from './queries.ts'
export { DnsQuestion, LOWER } from './question.ts'
export { aged, shortestTtl } from './ttl.ts'
export { type DnsRecord, DnsWriter } from './writer.ts'
