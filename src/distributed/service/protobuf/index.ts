/** Protocol Buffers: messages described by their fields, in binary and in JSON. */
export { decode } from './decode.ts'
export { Encoder } from './encode.ts'
export {
  bool,
  bytes,
  enumeration,
  int64,
  latin1,
  type MessageOf,
  type MessageType,
  make,
  message,
  messageType,
  repeated,
  string,
  uint32,
  uint64,
} from './fields.ts'
export { encodeInSteps, isLarge, jsonInSteps } from './in-steps.ts'
export { fromJson, JsonFault, toJson } from './json.ts'
