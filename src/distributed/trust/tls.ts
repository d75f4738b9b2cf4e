/** TLS on the connections of a stack. */
export { enableTrust, TlsTrust } from './tls/enable.ts'
export { OPENSSL_OPTIONS, SUITES } from './tls/engine.ts'
