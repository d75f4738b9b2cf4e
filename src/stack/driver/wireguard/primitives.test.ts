import { describe, expect, it } from 'vitest'
import { encrypt, extendNonce, hchacha20, KeyPair, mac, parseKey } from './primitives.ts'
import { ReplayWindow, WINDOW_MESSAGES } from './replay.ts'

const hex = (bytes: Uint8Array | null): string => Buffer.from(bytes!).toString('hex')
const bytesOf = (text: string): Buffer => Buffer.from(text, 'hex')
const counting = (length: number, first = 0): Uint8Array => Uint8Array.from({ length }, (_, i) => first + i)

describe('wireguard/primitives', () => {
  it("the MAC is BLAKE2s with a key and 16 bytes, as Python's hashlib computes it", () => {
    expect(hex(mac(counting(32), counting(116)))).toBe('072e94ffbfc684bd8ab2a1b9dade2fd5')
  })

  it('draft-irtf-cfrg-xchacha §2.2.1 and §A.3.1: HChaCha20 and XChaCha20-Poly1305', () => {
    expect(hex(hchacha20(counting(32), bytesOf('000000090000004a0000000031415927')))).toBe(
      '82413b4227b27bfed30e42508a877d73a0f9e4d58a74a853c12ec41326d3ecdc',
    )
    const text =
      "Ladies and Gentlemen of the class of '99: If I could offer you only one tip for the future, sunscreen would be it."
    const [key, nonce] = extendNonce(counting(32, 0x80), counting(24, 0x40))
    const sealed = encrypt(key, nonce, Buffer.from(text), bytesOf('50515253c0c1c2c3c4c5c6c7'))
    expect(hex(sealed.subarray(-16))).toBe('c0875924c1c7987947deafd8780acf49')
  })

  it('RFC 7748 §6.1: X25519 gives the published secret, and none for a point of low order', () => {
    const alice = new KeyPair(bytesOf('77076d0a7318a57d3c16c17251b26645df4c2f87ebc0992ab177fba51db92c2a'))
    expect(hex(alice.publicKey)).toBe('8520f0098930a754748b7ddcb43ef75a0dbf3a0d26381af4eba4a98eaa9b4e6a')
    expect(
      hex(alice.agree(bytesOf('de9edb7d7b7dc1b4d35b61c2ece435373f8343c85b78674dadfc7e146f882b4f'))),
    ).toBe('4a5d9d5ba4ce2de1728e3bf480350f25e07e21c947d19e3376f09b3c1e161742')
    expect(alice.agree(new Uint8Array(32))).toBeNull()
  })

  it('reads a key only in the spelling of wg', () => {
    const key = `${'A'.repeat(42)}E=`
    expect(parseKey(key)).toHaveLength(32)
    for (const bad of [key.slice(0, -1), `${key}=`, key.replace('E', 'B'), key.replace('A', '-')])
      expect(parseKey(bad)).toBeNull()
  })
})

describe('wireguard/replay', () => {
  it.each([0, 2 ** 32 - 5_000, 2 ** 52])('RFC 6479: agrees with a set of all counters, from %d on', first => {
    const window = new ReplayWindow()
    const seen = new Set<number>()
    let [greatest, state] = [first, 1]
    window.admit(first)
    seen.add(first)
    const wrong: number[] = []
    for (let i = 0; i < 50_000; i++) {
      state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 1
      const step = i % 5_000 === 4_999 ? state % 20_000 : i % 2 === 0 ? state % 5 : -(state % 8_300)
      const counter = Math.max(first, greatest + step)
      const isNew = !seen.has(counter) && greatest - counter <= WINDOW_MESSAGES
      if (window.admit(counter) !== isNew) wrong.push(counter)
      if (isNew) seen.add(counter)
      greatest = Math.max(greatest, counter)
    }
    expect(wrong).toEqual([])
  })
})
