/** The interface that a balancer needs from naming; `putnext/naming` implements it. */

/** A program that registered under the name of its service. */
export interface NamedInstance {
  readonly addresses: readonly string[]
  readonly port: number
  readonly protocol: 'tcp' | 'udp'
  /** Relative weight; 0 for a spare instance. */
  readonly weight: number
  /** Priority; 0 is the highest. */
  readonly priority: number
  readonly health: 'well' | 'ill' | 'leaving'
}

export interface NameWatcher {
  /** Reports a service's instances now and after each change. @returns a function that stops watching */
  watch(service: string, onChange: (instances: readonly NamedInstance[]) => void): () => void
}
