/** Random numbers of a life come from the seed. Node's own functions check sizes and ranges. */
import crypto from 'node:crypto'
import type { Life } from '../life.ts'
import type { Patches, Untyped } from '../patches.ts'

/** Returns 53 random bits as a number in [0, 1). Programs make ids from all its digits. */
const fraction = ({ random }: Life): number => ((random.int32() >>> 11) + random.unit()) / 2 ** 21

/** Offset and size count elements, as in `randomFill`. */
function fill(life: Life, target: Untyped, offset = 0, size = Number.POSITIVE_INFINITY): Untyped {
  const width = target.BYTES_PER_ELEMENT ?? 1
  const all = new Uint8Array(target.buffer ?? target, target.byteOffset, target.byteLength)
  const bytes = all.subarray(offset * width, (offset + size) * width)
  for (let i = 0; i < bytes.length; i++) bytes[i] = life.random.int32()
  return target
}

/** @see RFC 9562, sections 5.4 and 5.7 */
function uuid(life: Life, version: 4 | 7): string {
  const bytes = fill(life, Buffer.alloc(16))
  if (version === 7) bytes.writeUIntBE(Date.now(), 0, 6)
  bytes[6] = (bytes[6] & 0x0f) | (version << 4)
  bytes[8] = (bytes[8] & 0x3f) | 0x80
  return bytes.toString('hex').replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}

export function patchChance(patches: Patches): void {
  const swapWithCallback = (
    name: string,
    draw: (life: Life, args: Untyped[], original: Untyped) => unknown,
  ): void =>
    patches.swap(crypto, name, (life, args, original) => {
      const callback = typeof args.at(-1) === 'function' && args.pop()
      const value = draw(life, args, original)
      return callback ? life.afterWorkTime(() => setImmediate(callback, null, value)) : value
    })
  swapWithCallback('randomBytes', (life, args, original) => fill(life, original(...args)))
  swapWithCallback('randomFill', (_, [target, offset, size]) => crypto.randomFillSync(target, offset, size))
  swapWithCallback('randomInt', (life, args, original) => {
    original(...args)
    const [min, max] = args[1] === undefined ? [0, args[0]] : args
    return min + Math.floor(fraction(life) * (max - min))
  })
  patches.swap(crypto, 'randomFillSync', (life, args, original) =>
    fill(life, original(...args), args[1], args[2]),
  )
  patches.swap(Math, 'random', fraction)
  const web = Object.getPrototypeOf(crypto.webcrypto)
  for (const place of [crypto, web]) patches.swap(place, 'randomUUID', life => uuid(life, 4))
  patches.swap(crypto, 'randomUUIDv7', life => uuid(life, 7))
  patches.swap(web, 'getRandomValues', function (life, args, original) {
    return fill(life, original.apply(this, args))
  })
}
