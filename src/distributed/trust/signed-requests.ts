/** Requests that their sender signs. */
export { type RequestTarget, signRequest } from './audit/signed-request.ts'
export { AuditSigner } from './audit/signing.ts'
