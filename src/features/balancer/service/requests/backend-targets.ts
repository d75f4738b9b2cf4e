/** The backends of one farm, for balancing requests: which one is next, and how many requests each has pending. */
import type { PacketMember, PacketMemberView, PacketService } from '../../../../node/base/packet-balancer.ts'

export interface BackendTarget {
  readonly address: string
  /** Backend port; 0 for the port that the client asked for. */
  readonly port: number
  /** Relative share of new requests; 0 for none. */
  weight: number
  isDead: boolean
  /** Whether this backend recently failed to answer while others did. Retryable requests then go elsewhere. */
  isSuspect: boolean
  /** Number of pending requests. */
  pending: number
  /** Number of requests answered. */
  answered: number
  /** Requests that it did not answer, whether or not another backend got them. */
  unanswered: number
  /**
   * Round-robin counter: grows with each request, faster for a smaller weight. Among equally busy backends, the lowest
   * value is next.
   */
  virtualTime: number
}

export class BackendTargets implements PacketService {
  /** Called for a backend that is dead or suspected to be. */
  onSuspect: (target: BackendTarget) => void = () => {}
  onSilent: PacketService['onSilent'] = () => {}
  /** Requests whose client got a backend's answer, and those for which no backend had one. */
  readonly requests = { answered: 0, failed: 0 }
  private all: readonly BackendTarget[] = []

  set(members: readonly PacketMember[]): void {
    const before = this.all
    const virtualTime = Math.max(
      0,
      ...before.filter(({ weight }) => weight > 0).map(each => each.virtualTime),
    )
    const unhealthy: BackendTarget[] = []
    this.all = members.map(({ address, isDead, isDoubted: isSuspect, port, share, weight }) => {
      const known = before.find(each => each.address === address && each.port === port)
      const target = known ?? {
        address,
        port,
        weight: 0,
        isDead: false,
        isSuspect: false,
        pending: 0,
        answered: 0,
        unanswered: 0,
        virtualTime,
      }
      const isWorse = (isDead && !target.isDead) || (isSuspect && !target.isSuspect)
      // A backend that comes back does not make up for missed turns.
      if (target.weight === 0) target.virtualTime = Math.max(target.virtualTime, virtualTime)
      Object.assign(target, { weight: weight * share, isDead, isSuspect })
      if (isWorse) unhealthy.push(target)
      return target
    })
    for (const target of before) {
      if (this.all.includes(target)) continue
      Object.assign(target, { weight: 0, isDead: true })
      unhealthy.push(target)
    }
    for (const target of unhealthy) this.onSuspect(target)
  }

  /**
   * Chooses the backend for the next request: the one with the fewest pending requests for its weight, and among equals
   * the one whose turn it is.
   * @param may - false for a backend that was already tried
   * @returns null if no backend is left
   */
  next(may: (target: BackendTarget) => boolean): BackendTarget | null {
    let best: BackendTarget | null = null
    let min = Number.POSITIVE_INFINITY
    for (const target of this.all) {
      if (target.weight === 0 || !may(target)) continue
      const load = target.pending / target.weight
      if (load > min || (load === min && target.virtualTime >= best!.virtualTime)) continue
      best = target
      min = load
    }
    if (best !== null) best.virtualTime += 1 / best.weight
    return best
  }

  /** Returns a backend that is not dead, even if it gets no new requests; null if there is none. */
  anyAlive(may: (target: BackendTarget) => boolean): BackendTarget | null {
    return this.all.find(target => !target.isDead && may(target)) ?? null
  }

  /** Whether {@link next} would find a backend. */
  hasNext(may: (target: BackendTarget) => boolean): boolean {
    return this.all.some(target => target.weight > 0 && may(target))
  }

  describe(): PacketMemberView[] {
    const total = this.all.reduce((sum, { weight }) => sum + weight, 0)
    return this.all.map(({ address, answered, pending, port, unanswered, weight }) => ({
      address,
      port,
      unanswered,
      requests: answered,
      connections: pending,
      share: total === 0 ? 0 : weight / total,
    }))
  }
}

/** The port at which a backend is contacted. */
export const backendPort = ({ port }: BackendTarget, requestedPort: number): number => port || requestedPort
