// Each line that ends in a number copies each byte of the payload that many times.
import { StringDecoder } from 'node:string_decoder'

const SIZE = Number(process.argv[2])
const ROUNDS = Number(process.argv[3]) / SIZE
const data = Buffer.alloc(SIZE, 'abc')
const accents = Buffer.alloc(SIZE, 'é')
const into = Buffer.alloc(SIZE)
const bytes = new Uint8Array(SIZE)
const doubles = new Float64Array(SIZE / 8)
const shared = new Uint8Array(new SharedArrayBuffer(SIZE))
const text = 'a'.repeat(SIZE)

for (let round = 0; round < ROUNDS; round++) {
  Buffer.from(data) // 1
  Buffer.from(text) // 1
  Buffer.from(bytes.buffer) // 0
  Buffer.concat([data, data]) // 2
  Buffer.copyBytesFrom(doubles) // 1
  data.copy(into) // 1
  data.copy(into, SIZE / 2) // 0.5
  data.slice() // 0
  data.subarray() // 0
  into.write(text) // 1
  into.set(data) // 1
  into.copyWithin(0, -SIZE / 2) // 0.5
  shared.set(data) // 1
  bytes.slice() // 1
  doubles.slice() // 1
  bytes.buffer.slice() // 1
  Uint8Array.from(bytes) // 1
  data.toString() // 1
  data.toString('latin1', SIZE / 2) // 0.5
  accents.toString() // 1
  String(data) // 1
  new TextDecoder().decode(data) // 1
  new TextEncoder().encode(text) // 1
  new StringDecoder().write(data) // 1
}
