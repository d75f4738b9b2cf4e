/** The classes behind `net`, for code that gives servers to programs. */
export { isForKernel, putBehindNode, routeSockets } from './behind-node.ts'
export { lookupOf } from './lookup.ts'
export { OPEN_LISTENER, Server } from './net-server.ts'
export type { JsStream } from './net-stream-base.ts'
