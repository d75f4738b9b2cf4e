/** A farm's interface to the part that balances its requests. */
import type { BackendTargets } from './backend-targets.ts'

export interface RequestFrontend {
  readonly targets: BackendTargets
  /** Starts listening on the virtual address. @throws StackError */
  listen(): void
  /** @param keepsAddress - whether TCP can still deliver complete answers */
  stop(keepsAddress: boolean): void
}
