/** A TLS handshake, explained record by record. */
export { type RecordedBytes, type TlsMessage, type TlsSide, tlsMessages } from './explain/records.ts'
export { type HandshakeStory, handshakeStory } from './explain/steps.ts'
