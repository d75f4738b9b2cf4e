/** Mirrors from the store where a service runs and could run, and derives what a node must do. */
import type { MirroredState } from '../../../../distributed/cluster/mirror.ts'
import type { XdrBytes } from '../../../../distributed/rpc/xdr/bytes.ts'
import type { ChangesOfRevision, KeyValue } from '../../../../distributed/store/protocol/store-types.ts'
import type { Placement } from './moving-types.ts'
import { readStoredPlacement, type ServiceKeys } from './stored.ts'

export class ServiceBoard implements MirroredState {
  readonly keys: ServiceKeys
  revision = 0n
  /** Where the service should run. */
  desired: Placement | null = null
  /** Revision of the last change of {@link desired}; 0 if there is none. */
  desiredRevision = 0n
  /** The node that runs it. */
  running: Placement | null = null
  /** The lease of the key `running`: 0n if it was overwritten without one, and null if it does not exist. */
  runningLease: bigint | null = null
  /** The revision at which that key was made, which is the instance's number; 0 if it does not exist. */
  runningSince = 0n
  /** The last node that ran the service, as far as this board has seen. */
  lastNode: string | null = null
  /** Candidate nodes, each with its error if it failed to run the service. */
  readonly candidates = new Map<string, string>()
  private readonly xdr: XdrBytes

  constructor(keys: ServiceKeys, xdr: XdrBytes) {
    this.keys = keys
    this.xdr = xdr
  }

  load(values: readonly KeyValue[], revision: bigint): void {
    this.desired = this.running = this.runningLease = null
    this.desiredRevision = this.runningSince = 0n
    this.candidates.clear()
    for (const value of values) this.set(value)
    this.revision = revision
  }

  apply({ revision, changes }: ChangesOfRevision): void {
    for (const { now } of changes) this.set(now)
    this.revision = revision
  }

  private set({ key, value, createRevision, modRevision, lease }: KeyValue): void {
    const { keys } = this
    const placement = createRevision === 0n ? null : readStoredPlacement(this.xdr, value)
    if (key === keys.running) {
      this.running = placement
      this.runningLease = createRevision === 0n ? null : lease
      this.runningSince = createRevision
      if (placement?.trouble === '') this.lastNode = placement.node
    } else if (key === keys.home) {
      this.desired = placement
      this.desiredRevision = createRevision === 0n ? 0n : modRevision
    } else if (key.startsWith(keys.at)) {
      const node = key.slice(keys.at.length)
      if (placement === null) this.candidates.delete(node)
      else this.candidates.set(node, placement.trouble)
    }
  }

  /** Whether a node is a candidate and has not failed to start the service. */
  isReady(node: string): boolean {
    return this.candidates.get(node) === ''
  }

  /**
   * The node to fall back to if `node` cannot start the service: the previous node, if that is still a ready candidate.
   */
  fallbackNode(node: string): string | null {
    const { desired: home, lastNode: ranOn } = this
    const isMoved = home?.node === node && ranOn !== null && ranOn !== node
    return isMoved && this.isReady(ranOn) ? ranOn : null
  }

  /** The node that should run it now; null if none can. */
  get next(): string | null {
    if (this.desired !== null && this.isReady(this.desired.node)) return this.desired.node
    return [...this.candidates.keys()].filter(node => this.isReady(node)).sort()[0] ?? null
  }
}

/**
 * A node's next action for a service:
 * - `begin`: no node runs the service, and this node is next.
 * - `hand-over`: the service should move, and the target node is a candidate.
 * - `keep`: the service was to move, but the target node is gone. (A target that only had an error retries, and reports
 * the result.)
 */
export type ServiceAction = 'begin' | 'hand-over' | 'keep' | 'none'

/**
 * @param runs - whether this node runs the service
 * @param isLastResort - whether this node is unhealthy, but can start the service. That is better than no instance.
 */
export function nextAction(
  board: ServiceBoard,
  node: string,
  runs: boolean,
  isLastResort: boolean,
): ServiceAction {
  const { desired: home, running, next } = board
  if (!runs) return running === null && (next === node || (next === null && isLastResort)) ? 'begin' : 'none'
  if (home === null || home.node === node) return 'none'
  if (!board.candidates.has(home.node)) return 'keep'
  return board.isReady(home.node) ? 'hand-over' : 'none'
}
