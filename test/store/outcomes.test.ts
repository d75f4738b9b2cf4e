/** Each call of a store ends as done, not done or unknown, also if something fails right after the store has acted. */

import { inspect } from 'node:util'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { GrpcError } from '../../src/distributed/grpc/status.ts'
import { RpcError } from '../../src/distributed/rpc/outcome.ts'
import type { StoreClient } from '../../src/distributed/store/client/client.ts'
import { foundGroup, Group } from '../../src/distributed/store/client/group.ts'
import { lazyStore } from '../../src/distributed/store/client/lazy-store.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { changePeople, readAuthRecords } from '../../src/distributed/store/client/users.ts'
import { AuthChangeKind, StoreV1Client } from '../../src/distributed/store/protocol/store-types.ts'
import { ClientQuotas } from '../../src/distributed/store/server/client-quotas.ts'
import { openStore } from '../../src/distributed/store/server/open.ts'
import { ServedStore } from '../../src/distributed/store/server/served.ts'
import type { Node, NodeConfig } from '../../src/entry/node.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { connectEtcd, EtcdApi } from '../../src/features/store/service/etcd-client/connect.ts'
import { EtcdLink } from '../../src/features/store/service/etcd-client/link.ts'
import { memberConfig, place, routerConfig, storeConfig, text } from './site.ts'

const PROCEDURES = [
  'txn',
  'changeAll',
  'grant',
  'revoke',
  'compact',
  'jump',
  'changePeople',
  'found',
  'changeMembers',
] as const
type Procedure = (typeof PROCEDURES)[number]
/** Time after which a client has given up one attempt, in ms. */
const LATE_MS = 11_000

let world: World
let router: Node
let store: StoreClient
let other: StoreClient
const traps = new Map<Procedure, () => unknown>()

/** The store does the next such call, and `meanwhile` happens. The reply comes too late. */
const loseReply = (procedure: Procedure, meanwhile: () => unknown = () => {}): void =>
  void traps.set(procedure, meanwhile)

beforeEach(() => {
  world = new World({ seed: 7 })
  for (const name of PROCEDURES) {
    const real = ServedStore.prototype[name] as (...all: unknown[]) => Promise<never>
    vi.spyOn(ServedStore.prototype, name).mockImplementation(async function (
      this: ServedStore,
      ...all: unknown[]
    ) {
      const reply = await real.apply(this, all)
      const meanwhile = traps.get(name)
      if (!traps.delete(name)) return reply
      await meanwhile!()
      await world.delay(LATE_MS)
      return reply
    })
  }
})

afterEach(() => {
  vi.restoreAllMocks()
  expect([...traps.keys()]).toEqual([])
  traps.clear()
})

async function connect(timeoutMs = 30_000): Promise<void> {
  store = await world.until(connectStore(router, { ...place(1), timeoutMs }))
  other = await world.until(connectStore(router, place(1)))
  for (const client of [store, other]) await world.until(client.put('first', ''))
}

async function oneNode(limits = {}, timeoutMs?: number): Promise<void> {
  await world.start(storeConfig(1, limits))
  router = await world.start(routerConfig(1))
  await connect(timeoutMs)
}

async function members(count: number, founders = count): Promise<void> {
  for (let member = 1; member <= count; member++) await world.start(memberConfig(member))
  router = await world.start(routerConfig(count))
  if (founders > 0)
    await world.until(foundGroup(router, [place(1), ...[2, 3].slice(0, founders - 1).map(place)]))
}

/** The outcome as a program sees it. */
const outcomeOf = (call: unknown): Promise<string> =>
  world.until(
    Promise.resolve(call).then(
      answer => (typeof answer === 'string' && answer !== '' ? `refused: ${answer}` : 'done'),
      ({ mayHaveRun, message }) =>
        mayHaveRun === true ? 'unknown' : mayHaveRun === false ? 'not done' : message,
    ),
  )

const changesOf = async (key: string): Promise<bigint> => (await world.until(other.get(key)))?.changes ?? 0n
const pause = (name: string) => (): void => {
  world.machine(name).isPaused = true
}
const resume = (name: string): void => {
  world.machine(name).isPaused = false
}
/** Kills a node from within the world's own steps. */
const kill = (name: string) => (): void => {
  world.machine(name).disk.unmount()
  void world.node(name).kill()
}
const addGroup = () => changePeople(store.api, { kind: AuthChangeKind.ADD_ROLE, addedRole: 'staff' })
const count = (client: StoreClient, onRun = (): void => {}): Promise<void> =>
  client.transact(async txn => {
    onRun()
    txn.put('a', `${Number(text(await txn.get('a'))) + 1}`)
  })

/** Ends the sessions of all clients, as if they had expired. */
function endSessions(): Promise<unknown> {
  const leases = vi
    .mocked(ServedStore.prototype.txn)
    .mock.calls.flatMap(([{ request }]) => request?.session ?? [])
  return Promise.all([...new Set(leases)].map(lease => store.api.revoke!(lease)))
}

const CALLS: [string, Procedure, () => unknown, () => Promise<unknown>, unknown][] = [
  ['put', 'txn', () => store.put('a', '1'), () => changesOf('a'), 1n],
  ['remove', 'txn', async () => expect(await store.remove('first')).toBe(true), () => changesOf('first'), 0n],
  [
    'a batch',
    'changeAll',
    () => Promise.all(['a', 'b'].map(key => store.put(key, ''))),
    () => changesOf('b'),
    1n,
  ],
  [
    'commit',
    'txn',
    () => {
      const txn = store.begin()
      txn.put('a', '1')
      return txn.commit()
    },
    () => changesOf('a'),
    1n,
  ],
  [
    'compact',
    'compact',
    () => store.api.compact(2n),
    async () => (await world.until(Promise.resolve(other.api.status()))).compacted,
    2n,
  ],
  [
    'jump',
    'jump',
    () => store.api.jump!(99n),
    async () => (await world.until(Promise.resolve(other.api.status()))).revision,
    99n,
  ],
  [
    'a change of users',
    'changePeople',
    addGroup,
    async () => (await world.until(readAuthRecords(other.api))).roles.length,
    1,
  ],
]

describe.each(CALLS)('%s', (_, procedure, call, effect, wanted) => {
  it('is done once if its reply is lost', async () => {
    await oneNode()
    loseReply(procedure)
    expect([await outcomeOf(call()), await effect()]).toEqual(['done', wanted])
  })

  it('is done once if the leader dies after the commit', async () => {
    await members(3)
    await connect()
    loseReply(procedure, kill('n1'))
    expect([await outcomeOf(call()), await effect()]).toEqual(['done', wanted])
  })

  it('is unknown if the client is closed meanwhile, and not done after that', async () => {
    await oneNode()
    loseReply(procedure, () => store.close())
    expect([await outcomeOf(call()), await effect()]).toEqual(['unknown', wanted])
    expect(await outcomeOf(call())).toBe('not done')
  })

  it('is unknown if its member comes back without a majority', async () => {
    await members(2)
    await connect(600)
    loseReply(procedure, pause('n2'))
    const outcome = Promise.resolve(call())
    outcome.catch(() => {})
    await world.run(100)
    await world.kill('n1')
    await world.start(memberConfig(1))
    expect(await outcomeOf(outcome)).toBe('unknown')
    resume('n2')
    expect(await effect()).toEqual(wanted)
  })
})

describe('a repeated change that is refused', () => {
  it('is unknown if its session has ended, and the next change has a new one', async () => {
    await oneNode()
    loseReply('txn', endSessions)
    await expect(world.until(store.put('a', '1'))).rejects.toMatchObject({
      reason: 'session-lost',
      mayHaveRun: true,
    })
    expect([await changesOf('a'), await outcomeOf(store.put('a', '2'))]).toEqual([1n, 'done'])
  })

  it('is done if its lease has ended since', async () => {
    await oneNode()
    const holder = await world.until(store.grant({ ttlMs: 1_000, savepoint: false }))
    loseReply('txn')
    expect([await outcomeOf(store.put('a', '1', { holder })), await changesOf('a')]).toEqual(['done', 1n])
    loseReply('txn')
    expect([await outcomeOf(store.put('a', '2', { holder })), await changesOf('a')]).toEqual(['not done', 1n])
  })

  it.each([
    [3, 'done'],
    [Number.POSITIVE_INFINITY, 'unknown'],
  ])('waits for a limit: %d refusals, %s', async (refusals, outcome) => {
    await members(3)
    await connect()
    let left = refusals
    const { acquireRequest } = ClientQuotas.prototype
    loseReply('txn', () => {
      kill('n1')()
      vi.spyOn(ClientQuotas.prototype, 'acquireRequest').mockImplementation(function (
        this: ClientQuotas,
        ...all
      ) {
        return left-- > 0 ? 'requests-limit' : acquireRequest.apply(this, all)
      })
    })
    const client = await world.until(connectStore(router, { ...place(1), timeoutMs: 1_500 }))
    expect(await outcomeOf(client.put('a', '1'))).toBe(outcome)
    left = 0
    expect(await changesOf('a')).toBe(1n)
  })

  it('is unknown for a grant that the first attempt has brought to its limit', async () => {
    await oneNode({ leases: 3 })
    const grant = () => store.grant({ ttlMs: 600_000, savepoint: false })
    loseReply('grant')
    expect([await outcomeOf(grant()), await outcomeOf(grant())]).toEqual(['unknown', 'not done'])
  })

  it('is done for a revocation', async () => {
    await oneNode()
    const { lease } = await world.until(store.grant({ ttlMs: 600_000, savepoint: false }))
    loseReply('revoke')
    expect(await outcomeOf(store.api.revoke!(lease))).toBe('done')
    expect(await outcomeOf(store.api.revoke!(lease))).toBe('refused: lease-missing')
  })

  it('does not make transact run again', async () => {
    await oneNode()
    let runs = 0
    const steps = store.transact(async txn => {
      runs++
      await txn.get('a')
      txn.put('a', '1')
      loseReply('txn', endSessions)
    })
    expect([await outcomeOf(steps), runs, await changesOf('a')]).toEqual(['unknown', 1, 1n])
  })
})

describe('a call that cannot have changed anything', () => {
  it('a change whose session had ended is done in a new one', async () => {
    await oneNode()
    for (const keys of [['a'], ['b', 'c']]) {
      await world.until(store.put('first', ''))
      await world.until(endSessions())
      expect(await outcomeOf(Promise.all(keys.map(key => store.put(key, ''))))).toBe('done')
      for (const key of keys) expect(await changesOf(key)).toBe(1n)
    }
  })

  it('reads, and a change whose session is being opened, are not done', async () => {
    await oneNode()
    const holder = await world.until(store.grant({ ttlMs: 600_000, savepoint: false }))
    const fresh = await world.until(connectStore(router, place(1)))
    pause('n1')()
    const reads = [
      store.get('a'),
      store.list(''),
      store.watch('').next(),
      store.api.status(),
      readAuthRecords(store.api),
    ]
    const calls = [...reads, count(store), store.begin(holder).commit(), fresh.put('a', '1')]
    for (const call of calls) Promise.resolve(call).catch(() => {})
    for (const call of calls) expect(await outcomeOf(call)).toBe('not done')
  })

  it('bad arguments are not done', async () => {
    await oneNode()
    expect(await outcomeOf(store.put('k'.repeat(70_000), ''))).toBe('not done')
    expect(await outcomeOf(store.put('a', '', { leese: 1n } as object))).toBe('not done')
    expect(await outcomeOf(store.put('', ''))).toBe('not done')
  })

  it('a client that is closed before it has reached its store', async () => {
    router = await world.start(routerConfig(1))
    const late = lazyStore(router, place(1), () => {})
    const put = late.put('a', '1')
    void world.delay(100).then(() => late.close())
    expect(await outcomeOf(put)).toBe('not done')
  })
})

describe('a disk that fails', () => {
  const failSyncs = (): void => {
    world.machine('n1').disk.settings.fault = operation => (operation === 'sync' ? { kind: 'error' } : null)
  }

  it('leaves a change through a node unknown, and a read not done', async () => {
    await oneNode({}, 300)
    failSyncs()
    expect([await outcomeOf(store.put('a', '1')), await outcomeOf(store.get('a'))]).toEqual([
      'unknown',
      'not done',
    ])
  })

  it('leaves the changes that openStore() was writing unknown, and later ones not done', async () => {
    store = await world.until(openStore('/s', { machine: world.machine('n1') }))
    failSyncs()
    const calls = [store.put('a', '1'), store.put('b', '1'), store.grant({ ttlMs: 1_000, savepoint: false })]
    for (const call of calls) call.catch(() => {})
    for (const call of calls) expect(await outcomeOf(call)).toBe('unknown')
    expect(await outcomeOf(store.put('c', '1'))).toBe('not done')
  })
})

it('openStore(): closing completes a change that has begun, and refuses later ones', async () => {
  const open = () => world.until(openStore('/s', { machine: world.machine('n1') }))
  store = await open()
  const put = store.put('a', '1')
  await world.run(0)
  await world.until(store.close())
  expect([await outcomeOf(put), await outcomeOf(store.put('b', '1'))]).toEqual(['done', 'not done'])
  other = await open()
  expect([await changesOf('a'), await changesOf('b')]).toEqual([1n, 0n])
})

describe('members', () => {
  const groupAt = (member: number): Promise<Group> => world.until(Group.connect(router, place(member)))
  const namesIn = async (group: Group) => (await world.until(group.members())).members.map(({ name }) => name)

  it('found, add and remove are done if their replies are lost', async () => {
    await members(2, 0)
    const group = await groupAt(1)
    loseReply('found')
    expect(await outcomeOf(group.bootstrap())).toBe('done')
    loseReply('changeMembers')
    expect([await outcomeOf(group.add(place(2))), await namesIn(group)]).toEqual(['done', ['n1', 'n2']])
    loseReply('changeMembers')
    expect([await outcomeOf(group.remove('n2')), await namesIn(group)]).toEqual(['done', ['n1']])
    expect(await outcomeOf(group.remove('n2'))).toBe('not done')
  })

  it('a second found is not done, also if it first waits for the node', async () => {
    await members(1)
    const group = await groupAt(1)
    await world.stop('n1')
    const found = group.bootstrap()
    found.catch(() => {})
    await world.run(15_000)
    await world.start(memberConfig(1))
    expect(await outcomeOf(found)).toBe('not done')
  })

  it.each([
    ['n3', ['n1', 'n2']],
    ['n1', ['n2', 'n3']],
  ])('a removal of %s that is not committed is not reported as done', async (gone, left) => {
    await members(3)
    const group = await groupAt(1)
    for (const name of ['n2', 'n3']) pause(name)()
    let outcome = 'open'
    const removed = group.remove(gone).then(() => {
      outcome = 'done'
    })
    await world.run(3_000)
    expect(outcome).toBe('open')
    for (const name of ['n2', 'n3']) resume(name)
    await world.until(removed)
    expect(await namesIn(await groupAt(2))).toEqual(left)
  })
})

describe('a store in etcd', () => {
  /** n1 stands for etcd, with its service of that interface. n2 keeps its store there. */
  async function inEtcd(isThroughNode: boolean): Promise<void> {
    const withServices = (number: number, services: object): NodeConfig => ({
      ...storeConfig(number),
      services: checkNodeConfig({ version: 1, name: 'any', services }).services,
    })
    await world.start(withServices(1, { store: { directory: '/store' }, etcd: true }))
    await world.start(withServices(2, { store: URL }))
    router = await world.start(routerConfig(2))
    other = await world.until(connectEtcd(router, URL))
    store = isThroughNode
      ? await world.until(connectStore(router, place(2)))
      : await world.until(connectEtcd(router, URL))
    for (const client of [store, other]) await world.until(client.put('first', ''))
  }
  const URL = 'etcd://10.0.1.2:2379'

  /** etcd does each request, and `then` may replace its answer by an error. */
  function afterEtcd(then: (request: string) => unknown): void {
    const { once } = EtcdLink.prototype
    vi.spyOn(EtcdLink.prototype, 'once').mockImplementation(async function (this: EtcdLink, ...all) {
      const answer = await once.apply(this, all)
      await then(`${all[1].path} ${inspect(all[2], { depth: null })}`)
      return answer
    })
  }
  const lost = (): Error => new GrpcError('DEADLINE_EXCEEDED', 'a member of etcd does not answer')
  const isPut = (request: string): boolean =>
    request.includes("key: 'a'") && request.includes('requestPut: {')

  it('a compaction whose reply is lost is done', async () => {
    await inEtcd(false)
    let calls = 0
    afterEtcd(request => request.includes('/Compact') && calls++ === 0 && Promise.reject(lost()))
    expect([await outcomeOf(store.api.compact(2n)), calls]).toEqual(['done', 1])
  })

  it('a change is not reported as not done if its answer cannot be read again', async () => {
    await inEtcd(false)
    let calls = 0
    afterEtcd(request => {
      if (!isPut(request)) return
      if (calls++ === 0) throw lost()
      ;(store.api as EtcdApi).link.close()
    })
    expect([await outcomeOf(store.put('a', '1')), await changesOf('a')]).toEqual(['unknown', 1n])
  })

  it('reads, and a change whose session is being opened, are not done', async () => {
    await inEtcd(false)
    const fresh = await world.until(connectEtcd(router, URL, { timeoutMs: 200 }))
    afterEtcd(() => Promise.reject(lost()))
    expect([await outcomeOf(fresh.get('a')), await outcomeOf(fresh.put('a', '1'))]).toEqual([
      'not done',
      'not done',
    ])
  })

  it('transact does not run again if the revision that it read is compacted after its commit', async () => {
    await inEtcd(true)
    let runs = 0
    const steps = store.transact(async txn => {
      await txn.get('a')
      txn.put('a', '1')
      if (runs++ > 0) return
      const { txn: real } = EtcdApi.prototype
      vi.spyOn(EtcdApi.prototype, 'txn').mockImplementationOnce(async function (this: EtcdApi, change) {
        await real.call(this, change)
        await other.api.compact(await other.put('later', ''))
        return { isDone: false, refusal: 'etcd-away' }
      })
    })
    expect([await outcomeOf(steps), runs, await changesOf('a')]).toEqual(['unknown', 1, 1n])
  })

  it('a change is not repeated in a new session if its own ends after a lost reply', async () => {
    await inEtcd(true)
    let calls = 0
    afterEtcd(async request => {
      if (!isPut(request) || calls++ > 0) return
      const session = BigInt(/lease: ([1-9]\d*)n/.exec(request)![1]!)
      await (other.api as EtcdApi).revoke(session)
      throw lost()
    })
    expect([await outcomeOf(store.put('a', '1')), await changesOf('a')]).toEqual(['unknown', 1n])
  })

  it('a change whose session had ended is done in a new one', async () => {
    await inEtcd(true)
    const sent = vi.spyOn(EtcdApi.prototype, 'txn')
    await world.until(store.put('first', ''))
    await world.until((other.api as EtcdApi).revoke(sent.mock.calls[0]![0].request!.session))
    expect([await outcomeOf(store.put('a', '1')), await changesOf('a')]).toEqual(['done', 1n])
  })

  it('a node in front of etcd is refused if it is too old to tell a lost session from its own attempt', async () => {
    vi.spyOn(StoreV1Client.prototype, 'predecessors').mockRejectedValue(
      new RpcError('answered', 'ERR_NOT_SUPPORTED', 'PROC_UNAVAIL', { status: 'PROC_UNAVAIL' }),
    )
    await expect(inEtcd(true)).rejects.toThrow('too old')
  })
})
