/** The request and the replies of the control port's route `/rpc`, which the feature `rpc` serves. */

/** Remote calls that a node makes one after the other. */
export interface RpcOptions {
  address: string
  /** Server port. If omitted, it is looked up with the server's rpcbind. */
  port?: number | undefined
  transport?: 'tcp' | 'udp' | undefined
  program: number
  version: number
  procedure?: number | undefined
  /** The call's arguments as base64-encoded XDR. */
  args?: string | undefined
  count?: number | undefined
  intervalMs?: number | undefined
  timeoutMs?: number | undefined
  /** User id for AUTH_SYS credentials; without it no credentials are sent. */
  uid?: number | undefined
}

/** The outcome of one call. */
export type RpcCallLine = {
  /** The store that the server belongs to, if the request asked. `cluster` is its id in decimal. */
  readonly store?: {
    readonly cluster: string
    readonly members: readonly { readonly address: string; readonly port: number }[]
  }
  /** The user's transport that carried the call in place of TCP. */
  readonly carrier?: string
} & (
  | {
      readonly kind: 'answer'
      readonly sequence: number
      /** Address and port of the server. */
      readonly from: string
      readonly milliseconds: number
      /** XDR-encoded result, in base64. */
      readonly result: string
    }
  | {
      readonly kind: 'failed'
      readonly sequence: number
      readonly milliseconds: number
      readonly code: string
      readonly message: string
      readonly hint?: string | undefined
      /** Whether the call may have run; see `RpcError`. */
      readonly outcome: 'refused' | 'unknown' | 'answered'
      /** Status of the server's answer: `PROG_MISMATCH`, … */
      readonly status: string | null
      readonly versions: readonly [low: number, high: number] | null
      /** Read it with `reasonOf`. @internal */
      readonly reason?: CallFailureReason
    }
)

/** The parts of a failed call's message. @internal */
export interface CallFailureReason {
  /** The message without the procedure. */
  readonly text: string
  /** The server's own reason, if it has denied the call. */
  readonly denial?: string | undefined
}

/** A node of 0.7.0 sends only the message. Require the field once `OLDEST_PEER` is above 0.7.0. @internal */
export function reasonOf({ reason, message }: Extract<RpcCallLine, { kind: 'failed' }>): CallFailureReason {
  if (reason !== undefined) return reason
  const text = message.replace(/^procedure [^:]*: /, '')
  return { text, denial: /^the server denied the call: (.*)/s.exec(text)?.[1] }
}
