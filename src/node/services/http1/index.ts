/** HTTP/1.1: its messages, a small client and a small server. */
export * from './client.ts'
export { HttpBody } from './http-body.ts'
export {
  contentLength,
  EMPTY,
  type Framing,
  forwardedFields,
  type HttpField,
  type HttpRefusal,
  headText,
  httpField,
  isKept,
  listOf,
  type RequestHead,
  type ResponseHead,
  readRequest,
  readResponse,
  requestFraming,
  withFraming,
} from './http-head.ts'
export * from './server.ts'
