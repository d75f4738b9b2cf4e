/** The state of a peer and of its sessions. `tunnel.ts` has the rules that change it. */
import type { Mblk } from '../../streams/mblk/mblk.ts'
import { EndpointCandidates } from './candidates.ts'
import type { TunnelOutlet } from './carrier.ts'
import type { PeerConf } from './conf.ts'
import { CookieJar } from './cookies.ts'
import { ENDPOINT_WORDS } from './endpoint.ts'
import type { PeerSecrets, SentInitiation, SessionKeys } from './noise.ts'
import { KEY_BYTES, NOTHING } from './primitives.ts'
import { ReplayWindow } from './replay.ts'

/** The deadline of a timer that is not running. */
export const NEVER = Number.POSITIVE_INFINITY

/** The keys that one handshake gave, and the counters of both directions. */
export class TunnelSession {
  readonly peer: TunnelPeer
  readonly keys: SessionKeys
  readonly isInitiator: boolean
  /** The number by which messages name this session here. */
  readonly index: number
  /** The number by which messages name it at the peer. */
  readonly remoteIndex: number
  readonly createdAt: number
  readonly window = new ReplayWindow()
  /** Counter of the next message to send. */
  counter = 0

  constructor(
    peer: TunnelPeer,
    keys: SessionKeys,
    isInitiator: boolean,
    index: number,
    remoteIndex: number,
    createdAt: number,
  ) {
    this.peer = peer
    this.keys = keys
    this.isInitiator = isInitiator
    this.index = index
    this.remoteIndex = remoteIndex
    this.createdAt = createdAt
  }
}

/** An initiation that can still be answered. */
export interface HandshakeAttempt extends SentInitiation {
  readonly peer: TunnelPeer
  readonly to: Int32Array
  readonly outlet: TunnelOutlet | null
  readonly sentAt: number
}

export class TunnelPeer implements PeerSecrets {
  readonly conf: PeerConf
  readonly publicKey: Uint8Array
  readonly staticSecret: Uint8Array
  readonly presharedKey: Uint8Array
  readonly cookies: CookieJar
  /** The source of the last authentic message, or else the configured endpoint that was tried last. */
  readonly endpoint = new Int32Array(ENDPOINT_WORDS)
  /** The outlet with the address that the peer calls; null where the host's routes choose the source. */
  outlet: TunnelOutlet | null = null
  /** Whether `outlet` follows the peer's messages. The side that calls follows its host's routes instead, and so roams. */
  isCaller: boolean
  /** The outlet at which the last authentic message arrived. */
  heardAt: TunnelOutlet | null = null
  readonly candidates = new EndpointCandidates()
  /** Whether the next initiation goes to `endpoint`, whichever candidate's turn it is. */
  prefersEndpoint = false
  /** Packets that wait for a session, oldest first. */
  readonly staged: Mblk[] = []

  /** The session for sending. */
  current: TunnelSession | null = null
  /** The session before it, for messages that are still on their way. */
  previous: TunnelSession | null = null
  /** A session that the peer initiated. Its first data message proves that the initiation was no replay. */
  next: TunnelSession | null = null

  /** The latest initiations, oldest first. */
  readonly attempts: HandshakeAttempt[] = []
  /** Initiations repeated since a handshake was last asked for. */
  retries = 0
  /** Initiations since the last complete handshake. */
  unanswered = 0
  /** Responses since the last complete handshake. */
  unconfirmed = 0
  /** Whether a received message has already started the renewal of the current session. */
  isRenewing = false
  /** The greatest timestamp of the peer's initiations. */
  timestamp = NOTHING
  /** Time of day in the last initiation sent, in ms since 1970. */
  initiationWallMs = 0
  /** Random delay of `answerDueAt`, in µs. It is drawn for each session, not for each packet. */
  jitter = 0
  handshakeSentAt = Number.NEGATIVE_INFINITY
  initiationAcceptedAt = Number.NEGATIVE_INFINITY

  /** Deadlines, in µs: to repeat the initiation; to confirm received data; to give up on an answer to sent data. */
  retryAt = NEVER
  keepaliveAt = NEVER
  answerDueAt = NEVER
  /** Deadline, in µs, to look up the endpoint's name for the next initiation. */
  lookupAt = NEVER
  /** Deadlines, in µs: of the persistent keepalive; to erase all session keys. */
  persistentAt = NEVER
  eraseAt = NEVER

  /** Time of day of the last complete handshake, in ms since 1970; 0 for none. */
  handshakeWallMs = 0
  receivedBytes = 0
  sentBytes = 0

  constructor(conf: PeerConf, staticSecret: Uint8Array) {
    this.conf = conf
    this.isCaller = conf.endpoint === null
    this.publicKey = conf.publicKey
    this.staticSecret = staticSecret
    this.presharedKey = conf.presharedKey ?? new Uint8Array(KEY_BYTES)
    this.cookies = new CookieJar(conf.publicKey)
  }
}
