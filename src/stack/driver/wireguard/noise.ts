/**
 * The handshake, Noise_IKpsk2 (§5.4.2 to §5.4.5 of the WireGuard paper). These functions leave the two MACs of a message
 * to `cookies.ts`, and change nothing when they refuse a message.
 */
import { putI32le } from '../../base/bytes.ts'
import {
  INITIATION,
  INITIATION_BYTES,
  INITIATION_EPHEMERAL,
  INITIATION_STATIC,
  INITIATION_TIMESTAMP,
  MAC1,
  RESPONSE,
  RESPONSE_BYTES,
  RESPONSE_EMPTY,
  RESPONSE_EPHEMERAL,
  RESPONSE_RECEIVER,
  SENDER,
} from './messages.ts'
import { decrypt, deriveKeys, encrypt, hash, type KeyPair, NONCE_BYTES, NOTHING } from './primitives.ts'

const FIRST_CHAIN = hash(Buffer.from('Noise_IKpsk2_25519_ChaChaPoly_BLAKE2s'), NOTHING)
const FIRST_HASH = hash(FIRST_CHAIN, Buffer.from('WireGuard v1 zx2c4 Jason@zx2c4.com'))
/** Each key of a handshake encrypts one field. */
const ZERO_NONCE = new Uint8Array(NONCE_BYTES)

/** The long-lived secrets that two peers share. */
export interface PeerSecrets {
  readonly publicKey: Uint8Array
  /** The result of X25519 with both static keys. */
  readonly staticSecret: Uint8Array
  /** All zeros if the peers have none. */
  readonly presharedKey: Uint8Array
}

export interface SessionKeys {
  readonly send: Uint8Array
  readonly receive: Uint8Array
}

/** Noise's symmetric state: the chaining key, the hash of all that was exchanged, and the key of the next field. */
export class NoiseState {
  private chain = FIRST_CHAIN
  private digest = FIRST_HASH
  private key = NOTHING

  copy(): NoiseState {
    return Object.assign(new NoiseState(), this)
  }

  mixHash(data: Uint8Array): this {
    this.digest = hash(this.digest, data)
    return this
  }

  /** @returns false if there is no secret, because a key agreement failed */
  mixKey(secret: Uint8Array | null): boolean {
    if (secret !== null) [this.chain, this.key] = deriveKeys(this.chain, secret)
    return secret !== null
  }

  mixEphemeral(publicKey: Uint8Array): this {
    this.mixKey(publicKey)
    return this.mixHash(publicKey)
  }

  mixPreshared(key: Uint8Array): this {
    const [chain, forHash, next] = deriveKeys(this.chain, key)
    this.chain = chain
    this.key = next
    return this.mixHash(forHash)
  }

  seal(plain: Uint8Array): Uint8Array {
    const sealed = encrypt(this.key, ZERO_NONCE, plain, this.digest)
    this.mixHash(sealed)
    return sealed
  }

  open(sealed: Uint8Array): Uint8Array | null {
    const plain = decrypt(this.key, ZERO_NONCE, sealed, this.digest)
    this.mixHash(sealed)
    return plain
  }

  /** Ends the handshake, and erases its keys. */
  split(isInitiator: boolean): SessionKeys {
    const [first, second] = deriveKeys(this.chain, NOTHING)
    this.chain.fill(0)
    this.key.fill(0)
    return isInitiator ? { send: first, receive: second } : { send: second, receive: first }
  }
}

/** An initiation that waits for its response. */
export interface SentInitiation {
  readonly index: number
  readonly ephemeral: KeyPair
  readonly state: NoiseState
}

export function writeInitiation(
  own: KeyPair,
  peer: PeerSecrets,
  ephemeral: KeyPair,
  index: number,
  timestamp: Uint8Array,
): { message: Uint8Array; sent: SentInitiation } {
  const message = new Uint8Array(INITIATION_BYTES)
  const state = new NoiseState().mixHash(peer.publicKey).mixEphemeral(ephemeral.publicKey)
  message[0] = INITIATION
  putI32le(message, SENDER, index)
  message.set(ephemeral.publicKey, INITIATION_EPHEMERAL)
  // This cannot fail: the peer's key has given a static secret.
  state.mixKey(ephemeral.agree(peer.publicKey))
  message.set(state.seal(own.publicKey), INITIATION_STATIC)
  state.mixKey(peer.staticSecret)
  message.set(state.seal(timestamp), INITIATION_TIMESTAMP)
  return { message, sent: { index, ephemeral, state } }
}

export interface ReceivedInitiation<Sender extends PeerSecrets> {
  readonly peer: Sender
  readonly timestamp: Uint8Array
  readonly ephemeral: Uint8Array
  readonly state: NoiseState
}

/** @param find - looks a peer up by its public key @returns the initiation, or the reason to drop it */
export function readInitiation<Sender extends PeerSecrets>(
  own: KeyPair,
  message: Uint8Array,
  find: (publicKey: Uint8Array) => Sender | undefined,
): ReceivedInitiation<Sender> | 'handshake-invalid' | 'handshake-unknown-peer' {
  const ephemeral = message.subarray(INITIATION_EPHEMERAL, INITIATION_STATIC)
  const state = new NoiseState().mixHash(own.publicKey).mixEphemeral(ephemeral)
  if (!state.mixKey(own.agree(ephemeral))) return 'handshake-invalid'
  const publicKey = state.open(message.subarray(INITIATION_STATIC, INITIATION_TIMESTAMP))
  if (publicKey === null) return 'handshake-invalid'
  const peer = find(publicKey)
  if (peer === undefined) return 'handshake-unknown-peer'
  state.mixKey(peer.staticSecret)
  const timestamp = state.open(message.subarray(INITIATION_TIMESTAMP, MAC1))
  return timestamp === null ? 'handshake-invalid' : { peer, timestamp, ephemeral, state }
}

export function writeResponse(
  { peer, state, ephemeral: theirs }: ReceivedInitiation<PeerSecrets>,
  ephemeral: KeyPair,
  index: number,
  remoteIndex: number,
): { message: Uint8Array; keys: SessionKeys } {
  const message = new Uint8Array(RESPONSE_BYTES)
  message[0] = RESPONSE
  putI32le(message, SENDER, index)
  putI32le(message, RESPONSE_RECEIVER, remoteIndex)
  message.set(ephemeral.publicKey, RESPONSE_EPHEMERAL)
  state.mixEphemeral(ephemeral.publicKey)
  // These cannot fail: both keys have given secrets for the initiation.
  state.mixKey(ephemeral.agree(theirs))
  state.mixKey(ephemeral.agree(peer.publicKey))
  message.set(state.mixPreshared(peer.presharedKey).seal(NOTHING), RESPONSE_EMPTY)
  return { message, keys: state.split(false) }
}

/** @returns null if the response is not authentic, or the preshared keys differ */
export function readResponse(
  own: KeyPair,
  peer: PeerSecrets,
  sent: SentInitiation,
  message: Uint8Array,
): SessionKeys | null {
  const theirs = message.subarray(RESPONSE_EPHEMERAL, RESPONSE_EMPTY)
  const state = sent.state.copy().mixEphemeral(theirs)
  if (!state.mixKey(sent.ephemeral.agree(theirs)) || !state.mixKey(own.agree(theirs))) return null
  const empty = state.mixPreshared(peer.presharedKey).open(message.subarray(RESPONSE_EMPTY, MAC1))
  return empty === null ? null : state.split(true)
}

/** The label of 1970 in TAI64, with the ten seconds that TAI was ahead then. */
const TAI64_EPOCH = 0x4000_0000_0000_000an

/** Encodes a time of day as TAI64N. Later times compare greater, byte by byte. */
export function encodeTai64n(wallMs: number): Uint8Array {
  const timestamp = Buffer.alloc(12)
  timestamp.writeBigUInt64BE(TAI64_EPOCH + BigInt(Math.floor(wallMs / 1_000)))
  // As in Linux, the lower bits are cleared: an exact clock would help timing attacks.
  timestamp.writeUInt32BE(((wallMs % 1_000) * 1_000_000) & ~0xff_ffff, 8)
  return timestamp
}
