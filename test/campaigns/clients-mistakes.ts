/** Mistakes in the clients of stores, and the seed of their campaign that finds each. */
import type { Mistake } from '../support/sim/mistaken.ts'

interface Found extends Mistake {
  readonly seed: number
  /** The problem that it causes. */
  readonly shows: RegExp
}

export const MISTAKES: readonly Found[] = [
  {
    name: "a client uses any store that answers at a member's address",
    file: 'src/distributed/store/client/leader-link.ts',
    right: 'if (cluster !== 0n) return cluster !== this.cluster',
    wrong: 'if (cluster !== 0n) return false',
    seed: 8,
    shows: /an unrelated store was changed|got the number|its store never had/,
  },
  {
    name: 'hold() ignores that the release of a savepoint has failed',
    file: 'src/distributed/store/lease/leases.ts',
    right: 'if (options?.savepoint) await lease.release()',
    wrong: 'if (options?.savepoint) await lease.release().catch(() => {})',
    seed: 2,
    shows: /was reported as done, but was rolled back/,
  },
  {
    name: 'a lease goes on when its key is removed',
    file: 'src/distributed/store/state/leases.ts',
    right: 'from !== to) this.queues.detached(key, from, formerKeys)',
    wrong: 'false) return',
    seed: 19,
    shows: /got the lease while \w+ held it/,
  },
  {
    name: 'a store knows only the member of another store that a transaction names',
    file: 'src/distributed/store/commit/peers.ts',
    right: 'const some = stores.filter(store => store.cluster === cluster)',
    wrong: 'const some = stores.length === 1 ? stores : []',
    seed: 3,
    shows: /bank keeps keys locked|does not work again/,
  },
  {
    name: 'a member has 250 ms to name the leader, however far it is',
    file: 'src/distributed/store/client/member-connection.ts',
    right: 'const reply = await api.members()',
    wrong: 'const reply = await api.members({ timeoutMs: 250 })',
    seed: 2,
    shows: /cannot connect|does not work again/,
  },
  {
    name: 'a call between members times out after 500 ms, however slow their link has become',
    file: 'src/distributed/store/raft/links.ts',
    right: 'dial: () => this.dial(member, Number.POSITIVE_INFINITY)',
    wrong: 'dial: () => this.dial(member, 500)',
    seed: 5,
    shows: /does not (work again|keep working)/,
  },
  {
    name: 'only the first learner is ever given a vote',
    file: 'src/distributed/store/replication/membership.ts',
    right: 'for (const learner of learnersOf(members)) {',
    wrong: 'for (const learner of learnersOf(members).slice(0, 1)) {',
    seed: 2,
    shows: /n4 is not added/,
  },
]
