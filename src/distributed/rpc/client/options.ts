/** The options of a client, and their defaults. */
import { StackError } from '../../../stack/base/errors.ts'
import { AUTH_NONE, AUTH_SYS, NO_AUTH, type OpaqueAuth } from '../auth.ts'
import type { ProbeTarget } from '../channel/tls-probe.ts'
import type { RpcTrace } from '../trace.ts'
import type { XdrDecoderOptions } from '../xdr/index.ts'

/** Options of a client; each has a default. */
export interface RpcClientOptions {
  /** Number of the remote program: needed for {@link atMostOnce}, and to find the port. */
  readonly program?: number
  readonly version?: number
  /** Credentials sent with each call. Default: none. */
  readonly credentials?: OpaqueAuth
  /** Milliseconds until a call, or the making of a connection, is given up; 10,000 by default, Infinity for never. */
  readonly timeoutMs?: number
  /**
   * Asks the server for a session, under which each call runs at most once however often it is sent. Has no effect if
   * the server does not support sessions; see `isAtMostOnce`. With `'required'`, no call is sent without a session:
   * calls are refused if the server offers none or has none left. Needs {@link program} and {@link version}.
   */
  readonly atMostOnce?: boolean | 'required'
  /**
   * Whether calls wait until their deadline for an unreachable server. Default: true. If false, they fail when the
   * server refuses the connection.
   */
  readonly persistent?: boolean
  /**
   * UDP retransmission interval in ms: initially 500 by default, growing to at most 8,000. Each interval has ±25%
   * jitter.
   */
  readonly retransmitMs?: number
  readonly retransmitMaxMs?: number
  /** Delay before a failed connection is retried, in ms: initially 100 by default, growing to at most 5,000. */
  readonly reconnectMs?: number
  readonly reconnectMaxMs?: number
  /** Maximum size of a call sent or a record received. Default: 4 MiB. Over UDP, also limited to one datagram. */
  readonly maxMessageBytes?: number
  /** Maximum calls sent but not yet answered. Default: 1,024. */
  readonly maxInFlight?: number
  /** Maximum calls queued in addition to those in flight. Default: 4,096. Further calls fail with `ERR_BUSY`. */
  readonly maxWaiting?: number
  /** Limits of decoding results. */
  readonly decoder?: XdrDecoderOptions
  /** Called for each call that ends. */
  readonly trace?: RpcTrace
}

/** Values of `atMostOnce`. */
export type AtMostOnce = RpcClientOptions['atMostOnce'] | undefined

/**
 * The options `O`, with `program` and `version` required where `atMostOnce` is certainly set. Options whose type leaves
 * that open are checked when the client is made. The union with `object` only lets the compiler infer `A`, `P` and `V`.
 * `O` is split, since the compiler infers nothing from a type that is identical to a part of this one.
 */
export type WithSessionNeeds<O extends RpcClientOptions, A, P, V> = Omit<O, 'trace'> &
  Pick<O, 'trace'> &
  ({ readonly atMostOnce?: A; readonly program?: P; readonly version?: V } | object) &
  ([A, P, V] extends [true | 'required', never, unknown] | [true | 'required', unknown, never]
    ? { readonly program: number; readonly version: number }
    : unknown)

/** Finds a program's port, through `rpcbind` or the caller's own table. Called again when the server is unreachable. */
export type RpcLookup = (program: number, version: number, transport: 'tcp' | 'udp') => Promise<number>

/** The server's location, in addition to the options of any client. */
export interface RpcConnectOptions extends RpcClientOptions {
  /**
   * An IP address, or a name that this host can resolve. For each connection, a name is resolved again and its
   * addresses are tried (RFC 8305); over UDP with a NULL call.
   */
  readonly address: string
  /** Server port. If omitted, {@link lookup} finds it. */
  readonly port?: number
  /**
   * With `udp`, each call and reply is one datagram, and calls are retransmitted until answered. A stack with `trust`
   * uses TCP instead.
   */
  readonly transport: 'tcp' | 'udp'
  /**
   * On a stack with `trust`: the server must be a node, or be admitted by the rule of this name. Without it, any
   * certificate for the address will do, also one that a host got by ACME.
   */
  readonly serverRule?: string
  /** On a stack with `trust`: the name that the server's certificate must contain. Default: {@link address}. */
  readonly serverName?: string | undefined
  /** Set if `address` is that of a relay. @internal */
  readonly relayedTo?: ProbeTarget['relayedTo']
  /** Finds the port. Called again when the server is no longer there. */
  readonly lookup?: RpcLookup
  /** Whether to delay connecting until the first call. */
  readonly lazy?: boolean
}

/** The options with defaults filled in; times in microseconds. */
export interface ClientSettings {
  readonly program: number
  readonly version: number
  readonly credentials: OpaqueAuth
  readonly timeoutUs: number
  readonly atMostOnce: boolean | 'required'
  readonly persistent: boolean
  readonly retransmitUs: number
  readonly retransmitMaxUs: number
  readonly reconnectUs: number
  readonly reconnectMaxUs: number
  readonly maxMessageBytes: number
  readonly maxInFlight: number
  readonly maxWaiting: number
}

/** @throws StackError `ERR_BAD_ARGUMENT` */
export function clientSettings(options: RpcClientOptions): ClientSettings {
  const { program = -1, version = -1, credentials = NO_AUTH, atMostOnce = false } = options
  const retransmitUs = durationOption('retransmitMs', options.retransmitMs, 500)
  const reconnectUs = durationOption('reconnectMs', options.reconnectMs, 100)
  if (atMostOnce !== false) checkSession(options, credentials)
  return {
    program,
    version,
    credentials,
    atMostOnce,
    persistent: options.persistent ?? true,
    timeoutUs: durationOption('timeoutMs', options.timeoutMs, 10_000),
    retransmitUs,
    retransmitMaxUs: Math.max(
      retransmitUs,
      durationOption('retransmitMaxMs', options.retransmitMaxMs, 8_000),
    ),
    reconnectUs,
    reconnectMaxUs: Math.max(reconnectUs, durationOption('reconnectMaxMs', options.reconnectMaxMs, 5_000)),
    maxMessageBytes: integerOption(
      'maxMessageBytes',
      options.maxMessageBytes ?? 4 * 1024 * 1024,
      1_024,
      0x7fff_ffff,
    ),
    maxInFlight: integerOption('maxInFlight', options.maxInFlight ?? 1_024, 1, 2 ** 20),
    maxWaiting: integerOption('maxWaiting', options.maxWaiting ?? 4_096, 0, 2 ** 20),
  }
}

function checkSession(options: RpcClientOptions, credentials: OpaqueAuth): void {
  if (options.program === undefined || options.version === undefined)
    throw new StackError('ERR_BAD_ARGUMENT', 'atMostOnce needs program and version', {
      hint: 'give their numbers from the interface file, as in { atMostOnce: true, program: CALCULATOR, version: CALCULATOR_V1 }',
    })
  if (credentials.flavor !== AUTH_NONE && credentials.flavor !== AUTH_SYS)
    throw badOption('atMostOnce', 'goes with AUTH_NONE and AUTH_SYS')
}

/** @returns microseconds @throws StackError `ERR_BAD_ARGUMENT` */
export function durationOption(name: string, given: number | undefined, otherwise: number): number {
  const ms = given ?? otherwise
  if (typeof ms !== 'number' || !(ms > 0))
    throw badOption(name, `is a number of milliseconds above 0, not ${ms}`)
  return ms * 1_000
}

function integerOption(name: string, value: number, min: number, max: number): number {
  if (Number.isInteger(value) && value >= min && value <= max) return value
  throw badOption(name, `is a whole number from ${min} to ${max}, not ${value}`)
}

function badOption(name: string, text: string): StackError {
  return new StackError('ERR_BAD_ARGUMENT', `${name} ${text}`)
}
