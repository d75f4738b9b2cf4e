/** A farm's interface to the part that balances its requests. */
import type { Places } from './places.ts'

export interface RequestFront {
  readonly places: Places
  /** This node answers for the virtual address from now on. @throws StackError */
  listen(): void
  stop(): void
}
