/** What the caller of a lab's `forward` passes to the process that relays the port. */

/** The descriptors that the process inherits: the bound socket, and one of `openUserLookup`. */
export const [PORT_DESCRIPTOR, LOOKUP_DESCRIPTOR] = [3, 4]
/** The line that the process prints once it serves. */
export const SERVING = 'serving'

export interface ForwardPlan {
  readonly protocol: 'tcp' | 'udp'
  /** The node that calls: the path of its network namespace, or in a lab in one process that of its control socket. */
  readonly from: { readonly namespace: string } | { readonly control: string }
  readonly address: string
  readonly port: number
  /** The caller's user ID outside the lab's user namespace. */
  readonly user: number
}
