/** A farm's interface to the part that balances its requests. */
import type { BackendTargets } from './places.ts'

export interface RequestFront {
  readonly places: BackendTargets
  /** This node answers for the virtual address from now on. @throws StackError */
  listen(): void
  stop(): void
}
