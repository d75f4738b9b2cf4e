/** The interface that a balancer needs from naming; `putnext/naming` implements it. */

/** A program that registered under the name of its service. */
export interface NamedInstance {
  readonly addresses: readonly string[]
  readonly port: number
  readonly protocol: 'tcp' | 'udp'
  /** 0 for a spare one. */
  readonly weight: number
  /** 0 comes first. */
  readonly priority: number
  readonly health: 'well' | 'ill' | 'leaving'
}

export interface NameWatcher {
  /** Tells now, and after each change. @returns what ends it */
  watch(service: string, onChange: (instances: readonly NamedInstance[]) => void): () => void
}
