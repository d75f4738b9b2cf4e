/** The limits of a service on its connections and its requests. */
export { admitRequest, msUntilReconnect, refusalText } from './admission.ts'
export { type LimitReporter, ServiceLimit } from './service-limit.ts'
