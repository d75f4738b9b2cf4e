import { expect, it } from 'vitest'
import { crc32c } from './crc32c.ts'

/** RFC 3720 §B.4. */
it.each([
  ['zeros', new Uint8Array(32), 0x8a9136aa],
  ['ones', new Uint8Array(32).fill(0xff), 0x62a8ab43],
  ['0 to 31', Uint8Array.from({ length: 32 }, (_, i) => i), 0x46dd794e],
  ['31 to 0', Uint8Array.from({ length: 32 }, (_, i) => 31 - i), 0x113fdb5c],
  ['digits', new TextEncoder().encode('123456789'), 0xe3069283],
])('CRC32C of %s', (_, bytes, sum) => {
  expect(crc32c(bytes) >>> 0).toBe(sum)
  // In two parts, cut anywhere, it is the same.
  for (let cut = 0; cut <= bytes.length; cut++)
    expect(crc32c(bytes, cut, bytes.length, crc32c(bytes, 0, cut)) >>> 0).toBe(sum)
})

it('of many bytes is the same as byte by byte, at any offset and length', () => {
  const bytes = Uint8Array.from({ length: 500 }, (_, i) => (i * i) >> 3).subarray(3)
  let sum = 0
  for (let to = 2; to <= bytes.length; to++) {
    sum = crc32c(bytes, to - 1, to, sum)
    expect(crc32c(bytes, 1, to)).toBe(sum)
  }
})
