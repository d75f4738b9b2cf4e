/** A flow that asks for a source address. With several equal routes, these fields choose the route that gives it. */
export interface NewFlow {
  readonly protocol: number
  /** The local port. Before that is chosen, any number that differs from flow to flow. */
  readonly localPort: number
  readonly remotePort: number
}
