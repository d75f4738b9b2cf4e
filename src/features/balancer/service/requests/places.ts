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
  isDoubted: boolean
  /** Number of pending requests. */
  busy: number
  /** Number of requests answered. */
  answered: number
  /** Requests that it did not answer, whether or not another backend got them. */
  unanswered: number
  /**
   * Round-robin counter: grows with each request, faster for a smaller weight. Among equally busy backends, the lowest
   * value is next.
   */
  turn: number
}

export class BackendTargets implements PacketService {
  /** Called for a backend that is dead or suspected to be. */
  onTrouble: (place: BackendTarget) => void = () => {}
  onSilent: PacketService['onSilent'] = () => {}
  /** Requests whose client got a backend's answer, and those for which no backend had one. */
  readonly requests = { answered: 0, failed: 0 }
  private all: readonly BackendTarget[] = []

  set(members: readonly PacketMember[]): void {
    const before = this.all
    const turn = Math.max(0, ...before.filter(({ weight }) => weight > 0).map(each => each.turn))
    const troubled: BackendTarget[] = []
    this.all = members.map(({ address, isDead, isDoubted, port, share, weight }) => {
      const known = before.find(each => each.address === address && each.port === port)
      const place = known ?? {
        address,
        port,
        weight: 0,
        isDead: false,
        isDoubted: false,
        busy: 0,
        answered: 0,
        unanswered: 0,
        turn,
      }
      const isWorse = (isDead && !place.isDead) || (isDoubted && !place.isDoubted)
      // A backend that comes back does not make up for missed turns.
      if (place.weight === 0) place.turn = Math.max(place.turn, turn)
      Object.assign(place, { weight: weight * share, isDead, isDoubted })
      if (isWorse) troubled.push(place)
      return place
    })
    for (const place of before) {
      if (this.all.includes(place)) continue
      Object.assign(place, { weight: 0, isDead: true })
      troubled.push(place)
    }
    for (const place of troubled) this.onTrouble(place)
  }

  /**
   * Chooses the backend for the next request: the one with the fewest pending requests for its weight, and among equals
   * the one whose turn it is.
   * @param may - false for a backend that was already tried
   * @returns null if no backend is left
   */
  next(may: (place: BackendTarget) => boolean): BackendTarget | null {
    let best: BackendTarget | null = null
    let least = Number.POSITIVE_INFINITY
    for (const place of this.all) {
      if (place.weight === 0 || !may(place)) continue
      const load = place.busy / place.weight
      if (load > least || (load === least && place.turn >= best!.turn)) continue
      best = place
      least = load
    }
    if (best !== null) best.turn += 1 / best.weight
    return best
  }

  /** Returns a backend that is not dead, even if it gets no new requests; null if there is none. */
  living(may: (place: BackendTarget) => boolean): BackendTarget | null {
    return this.all.find(place => !place.isDead && may(place)) ?? null
  }

  /** Whether {@link next} would find a backend. */
  hasNext(may: (place: BackendTarget) => boolean): boolean {
    return this.all.some(place => place.weight > 0 && may(place))
  }

  describe(): PacketMemberView[] {
    const total = this.all.reduce((sum, { weight }) => sum + weight, 0)
    return this.all.map(({ address, answered, busy, port, unanswered, weight }) => ({
      address,
      port,
      unanswered,
      requests: answered,
      connections: busy,
      share: total === 0 ? 0 : weight / total,
    }))
  }
}

/** The port at which a backend is contacted. */
export const backendPort = ({ port }: BackendTarget, asked: number): number => port || asked
