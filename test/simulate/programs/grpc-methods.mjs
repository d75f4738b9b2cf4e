// Methods of gRPC whose messages are plain text.
const TEXT = {
  requestSerialize: Buffer.from,
  requestDeserialize: String,
  responseSerialize: Buffer.from,
  responseDeserialize: String,
}

export const ECHO = { ...TEXT, path: '/test.Test/Echo' }
export const WATCH = { ...TEXT, path: '/test.Test/Watch', responseStream: true }
