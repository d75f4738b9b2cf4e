/** The server of gRPC. */
export { AnswerQueue, type AnswerSink } from './answer-queue.ts'
export * from './exchange.ts'
export { GrpcServer } from './server.ts'
export { asGrpcError } from './server-call.ts'
export { GrpcError, type GrpcStatus, statusNumber } from './status.ts'
