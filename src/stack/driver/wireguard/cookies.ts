/**
 * The defence against floods of handshakes (§5.3, §5.4.4 and §5.4.7 of the WireGuard paper). The first MAC of a message
 * shows that its sender knows the receiver's public key. The second shows that it receives at its address. Under load,
 * only messages with both get the time of a key agreement.
 */
import { timingSafeEqual } from 'node:crypto'
import { isMapped } from '../../base/address/address.ts'
import { i32le } from '../../base/bytes.ts'
import { seconds } from '../../base/time.ts'
import {
  COOKIE_NONCE,
  COOKIE_REPLY,
  COOKIE_REPLY_BYTES,
  COOKIE_SEALED,
  MAC1,
  MAC2,
  RECEIVER,
  SENDER,
} from './messages.ts'
import { decrypt, encrypt, extendNonce, hash, KEY_BYTES, mac, NOTHING } from './primitives.ts'

const SECRET_LIFETIME = seconds(120)
/** A little shorter than the secret's lifetime, for the time that a message travels. */
const COOKIE_LIFETIME = seconds(115)
/** Handshake messages in one second above which the link is under load, for that second and the next. */
export const LOAD_PER_SECOND = 50
/** Most handshake messages processed in one second under load, from all addresses together. */
const LOADED_PER_SECOND = 500
/** The same for one IPv4 address or IPv6 /64. */
export const SOURCE_PER_SECOND = 20

/** Handshake messages to one peer that can be answered at a time: the latest ones. */
export const PENDING_HANDSHAKES_MAX = 4

const deriveMac1Key = (publicKey: Uint8Array): Uint8Array => hash(Buffer.from('mac1----'), publicKey)
const deriveCookieKey = (publicKey: Uint8Array): Uint8Array => hash(Buffer.from('cookie--'), publicKey)

/** Writes the MACs of the messages to one peer, and keeps that peer's cookie. */
export class CookieJar {
  private readonly mac1Key: Uint8Array
  private readonly cookieKey: Uint8Array
  /** The first MACs of the latest messages, by their indices. A cookie reply is bound to one, and uses it up. */
  private readonly macs = new Map<number, Uint8Array>()
  private cookie = NOTHING
  private expiresAt = Number.NEGATIVE_INFINITY

  constructor(peerKey: Uint8Array) {
    this.mac1Key = deriveMac1Key(peerKey)
    this.cookieKey = deriveCookieKey(peerKey)
  }

  addMacs(message: Uint8Array, now: number): void {
    const mac1 = mac(this.mac1Key, message.subarray(0, MAC1))
    this.macs.set(i32le(message, SENDER), mac1)
    if (this.macs.size > PENDING_HANDSHAKES_MAX) this.macs.delete(this.macs.keys().next().value!)
    message.set(mac1, message.length + MAC1)
    if (now < this.expiresAt) message.set(mac(this.cookie, message.subarray(0, MAC2)), message.length + MAC2)
  }

  /** @returns whether the reply was authentic */
  accept(reply: Uint8Array, now: number): boolean {
    const index = i32le(reply, RECEIVER)
    const mac1 = this.macs.get(index)
    if (mac1 === undefined) return false
    const [key, nonce] = extendNonce(this.cookieKey, reply.subarray(COOKIE_NONCE, COOKIE_SEALED))
    const cookie = decrypt(key, nonce, reply.subarray(COOKIE_SEALED), mac1)
    if (cookie === null) return false
    this.cookie = cookie
    this.expiresAt = now + COOKIE_LIFETIME
    this.macs.delete(index)
    return true
  }
}

/** Decides which initiations and responses are processed. */
export class HandshakeGate {
  private readonly mac1Key: Uint8Array
  private readonly cookieKey: Uint8Array
  private readonly random: (bytes: number) => Uint8Array
  private secret = NOTHING
  private secretEndsAt = Number.NEGATIVE_INFINITY
  private secondEndsAt = Number.NEGATIVE_INFINITY
  private loadEndsAt = Number.NEGATIVE_INFINITY
  private arrived = 0
  private admitted = 0
  /** Messages admitted under load in this second, by source. It has at most {@link LOADED_PER_SECOND} entries. */
  private readonly sources = new Map<string, number>()

  constructor(ownKey: Uint8Array, random: (bytes: number) => Uint8Array) {
    this.mac1Key = deriveMac1Key(ownKey)
    this.cookieKey = deriveCookieKey(ownKey)
    this.random = random
  }

  /** @returns null to process the message, a reason to drop it, or a cookie reply to send instead */
  check(
    message: Uint8Array,
    from: Int32Array,
    now: number,
  ): 'handshake-bad-mac' | 'handshake-limited' | Uint8Array | null {
    if (!timingSafeEqual(mac(this.mac1Key, message.subarray(0, MAC1)), message.subarray(MAC1, MAC2)))
      return 'handshake-bad-mac'
    if (!this.countArrival(now)) return null
    const cookie = this.cookieFor(from, now)
    if (!timingSafeEqual(mac(cookie, message.subarray(0, MAC2)), message.subarray(MAC2)))
      return this.replyTo(message, cookie)
    const source = from.subarray(0, isMapped(from[0]!, from[1]!, from[2]!) ? 4 : 2).join()
    const count = this.sources.get(source) ?? 0
    if (count >= SOURCE_PER_SECOND || this.admitted >= LOADED_PER_SECOND) return 'handshake-limited'
    this.sources.set(source, count + 1)
    this.admitted++
    return null
  }

  /** @returns whether the link is under load */
  private countArrival(now: number): boolean {
    if (now >= this.secondEndsAt) {
      this.secondEndsAt = now + seconds(1)
      this.arrived = 0
      this.admitted = 0
      this.sources.clear()
    }
    if (++this.arrived > LOAD_PER_SECOND) this.loadEndsAt = this.secondEndsAt + seconds(1)
    return now < this.loadEndsAt
  }

  private cookieFor(from: Int32Array, now: number): Uint8Array {
    if (now >= this.secretEndsAt) {
      this.secret = this.random(KEY_BYTES)
      this.secretEndsAt = now + SECRET_LIFETIME
    }
    return mac(this.secret, new Uint8Array(from.buffer, from.byteOffset, from.byteLength))
  }

  private replyTo(message: Uint8Array, cookie: Uint8Array): Uint8Array {
    const reply = new Uint8Array(COOKIE_REPLY_BYTES)
    const longNonce = this.random(COOKIE_SEALED - COOKIE_NONCE)
    const [key, nonce] = extendNonce(this.cookieKey, longNonce)
    reply[0] = COOKIE_REPLY
    reply.set(message.subarray(SENDER, SENDER + 4), RECEIVER)
    reply.set(longNonce, COOKIE_NONCE)
    reply.set(encrypt(key, nonce, cookie, message.subarray(MAC1, MAC2)), COOKIE_SEALED)
    return reply
  }
}
