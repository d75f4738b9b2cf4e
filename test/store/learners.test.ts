/** New members that die or never catch up, and members that share a name or an address, in virtual time. */
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { GrpcClient } from '../../src/distributed/grpc/client.ts'
import { RpcClient } from '../../src/distributed/rpc/index.ts'
import { foundGroup, Group } from '../../src/distributed/store/client/group.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { formatMemberId } from '../../src/distributed/store/protocol/member-names.ts'
import { StoreRefusal } from '../../src/distributed/store/protocol/refusal.ts'
import {
  MemberAction,
  type MemberInfo,
  MemberStage,
  StoreV1Client,
} from '../../src/distributed/store/protocol/store-types.ts'
import { ReplicaMembership } from '../../src/distributed/store/replication/membership.ts'
import type { Node } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { ETCD_DEFAULTS } from '../../src/features/store/service/etcd/declaration.ts'
import { clusterMethods, maintenanceMethods } from '../../src/features/store/service/etcd/messages/cluster.ts'
import { ETCD_PORT } from '../../src/features/store/service/etcd/settings.ts'
import { memberConfig, place, routerConfig } from './site.ts'

let world: World
let router: Node
let group: Group
let said: string[]

function start(number: number, more = {}): Promise<Node> {
  const { services, ...machine } = memberConfig(number, { electionMs: 2_000, ...more })
  return world.start({ ...machine, services: { ...services, etcd: ETCD_DEFAULTS } })
}

const members = async (): Promise<readonly MemberInfo[]> =>
  (await world.until(group.membersFromLeader())).members
/** The members' names; a learner's is in brackets. */
const roll = async (): Promise<string> =>
  (await members())
    .map(({ name, votes }) => (votes ? name : `(${name})`))
    .sort()
    .join(' ')

/** @param afterMs - how long the node lives after it was added */
async function deadLearner(number: number, more = {}, afterMs = 0): Promise<MemberInfo> {
  await start(number, more)
  const learner = await world.until(group.addLearner(place(number)))
  await world.run(afterMs)
  await world.kill(`n${number}`)
  return learner
}

/** Leaves two members named n3: a dead voter, and a dead learner with a new disk. @returns their IDs */
async function namesakes(): Promise<readonly [voter: bigint, learner: bigint]> {
  const voter = (await members()).find(({ name }) => name === 'n3')!
  await world.kill('n3')
  return [voter.id, (await deadLearner(3, { directory: '/new' })).id]
}

describe('a store of three', () => {
  beforeEach(async () => {
    world = new World({ seed: 3 })
    said = []
    for (const number of [1, 2, 3]) await start(number)
    router = await world.start(routerConfig(6))
    await world.until(foundGroup(router, [place(1), place(2), place(3)]))
    group = await world.until(Group.connect(router, place(1), { log: text => said.push(text) }))
  })

  afterEach(async () => {
    vi.restoreAllMocks()
    group.close()
    await world.end()
  })

  it('dead learners get no vote, hold up neither a member nor the log, and vote when they are back', async () => {
    await world.kill('n3')
    await deadLearner(4)
    // This one has the whole log. With a vote, it would leave two live voters of four.
    await deadLearner(5, {}, 300)
    expect((await members()).at(-1)).toMatchObject({ name: 'n5', behind: 0, votes: false })
    await start(6)
    await world.until(group.add(place(6)))
    expect(await roll()).toBe('(n4) (n5) n1 n2 n3 n6')
    const store = await world.until(connectStore(router, place(1)))
    for (let i = 0; i < 100; i++) await world.until(store.put(`k${i}`, new Uint8Array(1_000)))
    await world.until(store.close())
    await world.run(2_000)
    // A segment has 16 kB.
    const segments = world
      .machine('n1')
      .disk.platter.list('/store')
      .filter(name => name.includes('log'))
    expect(segments.length).toBeGreaterThan(0)
    expect(segments.length).toBeLessThan(5)
    await start(5)
    await world.until(group.remove('n4'))
    await world.run(5_000)
    expect(await roll()).toBe('n1 n2 n3 n5 n6')
  })

  it('an add that waits for a dead node says so, and ends with what to do', async () => {
    const learner = await deadLearner(4)
    const id = formatMemberId(learner.id)
    const began = world.nowMs
    await expect(world.until(group.untilJoined(learner))).rejects.toMatchObject({
      code: 'ERR_TIMED_OUT',
      message: expect.stringMatching(
        `^waited 3\\d s for n4 \\(${id}\\) to get its vote: it does not answer$`,
      ),
      hint: expect.stringMatching(`^it stays a member.*"putnext cluster remove NODE ${id}"`),
      mayHaveRun: true,
    })
    expect(world.nowMs - began).toBeLessThan(35_000)
    expect(said[0]).toBe(`waiting for n4 (${id}) to get its vote: it does not answer`)
    await expect(world.until(group.transferLeadership('n4'))).rejects.toMatchObject({
      reason: 'member-learner',
    })
    await start(5, { name: 'n4' })
    await world.until(group.add(place(5)))
    expect(await roll()).toBe('n1 n2 n3 n4')
    expect(said).toContain(`n4 (${id}) had no vote, and is no longer a member`)
  })

  it('a learner that is silent for a moment keeps its name', async () => {
    await start(4)
    await start(5, { name: 'n4' })
    const { id } = await world.until(group.addLearner(place(4)))
    world.machine('n4').isPaused = true
    await world.run(2_500)
    expect((await members()).at(-1)).toMatchObject({ id, silent: true, votes: false })
    const refused = group.addLearner(place(5)).catch(error => error)
    await world.run(1_000)
    world.machine('n4').isPaused = false
    expect(await world.until(refused)).toMatchObject({ reason: 'member-name' })
    expect((await members()).at(-1)!.id).toBe(id)
  })

  it.each([{ kind: 'full' }, { kind: 'stall', ms: 10_000 }] as const)(
    'a live learner that cannot store the log ($kind) gets no vote until it can',
    async fault => {
      await start(4)
      await world.until(group.addLearner(place(4)))
      await world.run(300)
      const machine = world.machine('n4')
      const { settings } = machine.disk
      machine.isPaused = true
      settings.fault = operation => (operation === 'write' ? fault : null)
      const store = await world.until(connectStore(router, place(1)))
      await world.until(store.put('k', 'v'))
      await world.until(store.close())
      await world.run(5_000)
      machine.isPaused = false
      await start(5)
      await world.until(group.add(place(5)))
      await world.run(5_000)
      expect(await roll()).toBe('(n4) n1 n2 n3 n5')
      settings.fault = () => null
      await world.run(10_000)
      expect(await roll()).toBe('n1 n2 n3 n4 n5')
    },
  )

  it("an add outlives the leader's death; without a majority, calls end", async () => {
    await start(4)
    const learner = await world.until(group.addLearner(place(4)))
    await world.kill('n1')
    await world.until(group.untilJoined(learner))
    expect(await roll()).toBe('n1 n2 n3 n4')
    await world.kill('n2')
    await world.run(5_000)
    await expect(world.until(group.remove('n1'))).rejects.toMatchObject({
      message: expect.stringMatching(/^waited 3\d s for the removal of n1: .*no member leads/),
      mayHaveRun: false,
    })
  })

  it('a replacement that dies while both groups count is replaced in turn', async () => {
    await world.kill('n3')
    await start(3, { directory: '/new' })
    await world.until(group.addLearner(place(3)))
    world.machine('n2').isPaused = true
    await world.run(1_200)
    expect((await members()).slice(2).map(({ votes }) => votes)).toEqual([false, true])
    await world.kill('n3')
    world.machine('n2').isPaused = false
    await start(3, { directory: '/newer' })
    await world.until(group.add(place(3)))
    expect(await roll()).toBe('n1 n2 n3')
    await world.until(group.transferLeadership('n3'))
  })

  it("a new name at a dead member's address joins, and the address then fits two", async () => {
    await world.kill('n3')
    await start(3, { directory: '/new', name: 'other' })
    await world.until(group.add(place(3)))
    expect(await roll()).toBe('n1 n2 n3 other')
    await expect(world.until(group.remove('10.0.3.2'))).rejects.toThrow('fits 2 members')
    await world.until(group.remove('n3'))
    await world.until(group.transferLeadership('10.0.3.2:7379'))
    expect((await members()).find(({ leads }) => leads)!.name).toBe('other')
  })

  it('a name that fits two members is refused, and an ID removes that member', async () => {
    const [voter, learner] = await namesakes()
    await expect(world.until(group.remove('n3'))).rejects.toThrow(
      new RegExp(`${formatMemberId(voter)} .*has a vote.*${formatMemberId(learner)} .*has no vote`),
    )
    const rpc = await world.until(RpcClient.connect(router, { ...place(1), transport: 'tcp' }))
    const byName = { wish: MemberAction.REMOVE_MEMBER, name: 'n3', address: '', port: 0 }
    expect(await world.until(new StoreV1Client(rpc).changeMembers(byName))).toBe('member-ambiguous')
    rpc.close()
    await world.until(group.remove(formatMemberId(learner)))
    expect(await roll()).toBe('n1 n2 n3')
  })

  it('a leader that knows only names is too old, and a member whose ID is a name is asked for by its own', async () => {
    const [, learner] = await namesakes()
    const second = (await members())[1]!.id
    await start(4, { name: formatMemberId(second) })
    await world.until(group.addLearner(place(4)))
    await expect(world.until(group.remove(formatMemberId(second)))).rejects.toThrow('fits 2 members')
    const { change } = ReplicaMembership.prototype
    // As 0.6.0: the first member of that name.
    vi.spyOn(ReplicaMembership.prototype, 'change').mockImplementation(async function (
      this: ReplicaMembership,
      request,
    ) {
      const member = this.members().members.find(({ name }) => name === request.name)
      if (member === undefined) throw new StoreRefusal('member-missing')
      return change.call(this, { ...request, name: `${member.address}:${member.port}` })
    })
    await expect(world.until(group.remove(learner))).rejects.toMatchObject({
      reason: 'member-upgrade',
      mayHaveRun: false,
    })
    expect(await roll()).toMatch(/\(n3\) .*n1 n2 n3$/)
    // Its ID is the name of the newest member.
    await world.until(group.transferLeadership('n2'))
    expect((await members()).find(({ leads }) => leads)!.id).toBe(second)
  })

  it("etcd's calls act on the ID, and adding a node that dies is no success", async () => {
    const [voter, learner] = await namesakes()
    const connect = (number: number) =>
      world.until(GrpcClient.connect(router, { ...place(number), port: ETCD_PORT }))
    const [leader, follower] = [await connect(1), await connect(2)]
    await expect(
      world.until(leader.call(maintenanceMethods.moveLeader, { targetId: learner })),
    ).rejects.toThrow('bad leader transferee')
    const left = await world.until(follower.call(clusterMethods.remove, { id: learner }))
    expect(left.members.filter(({ name }) => name === 'n3').map(({ id }) => id)).toEqual([voter])
    expect(await roll()).toBe('n1 n2 n3')

    await start(4)
    const add = (number: number) =>
      follower.call(clusterMethods.add, { peerUrls: [`http://10.0.${number}.2:7379`] })
    const failed = add(4).catch(error => error)
    while ((await members()).length === 3) await world.run(1)
    await world.kill('n4')
    expect((await world.until(failed)).message).toMatch(/n4 was added as member \w+, but does not answer/)
    await start(5)
    expect((await world.until(add(5))).member).toMatchObject({ name: 'n5', isLearner: false })

    for (const name of ['n1', 'n5']) await world.kill(name)
    await world.until(follower.call(clusterMethods.list, {}))
    await expect(world.until(follower.call(clusterMethods.list, { linearizable: true }))).rejects.toThrow(
      'timed out',
    )
  })

  it("etcd's add succeeds during a long copy, and lists a learner", async () => {
    const store = await world.until(connectStore(router, place(1)))
    for (let i = 0; i < 60; i++) await world.until(store.put(`k${i}`, new Uint8Array(1_000)))
    await world.until(store.close())
    await start(4)
    const { settings } = world.machine('n4').disk
    settings.fault = operation => (operation === 'write' ? { kind: 'stall', ms: 6_000 } : null)
    const etcd = await world.until(GrpcClient.connect(router, { ...place(2), port: ETCD_PORT }))
    const began = world.nowMs
    const { member } = await world.until(
      etcd.call(clusterMethods.add, { peerUrls: ['http://10.0.4.2:7379'] }),
    )
    expect(member).toMatchObject({ name: 'n4', isLearner: true })
    // etcdctl waits for 5 s.
    expect(world.nowMs - began).toBeLessThan(4_500)
    settings.fault = () => null
    await world.until(group.add(place(4)))
    expect(await roll()).toBe('n1 n2 n3 n4')
  })
})

it('an add waits for a member as long as it comes closer, and five minutes more', async () => {
  let nowMs = 0
  const learner = { id: 4n, name: 'n4', ...place(4), votes: false, leads: false, silent: false, behind: 0 }
  const behind = (): number => Math.max(100, 700 - nowMs / 1_000)
  const api = {
    members: async () => ({ stage: MemberStage.LEADING, members: [{ ...learner, behind: behind() }] }),
  }
  const slow = new Group({
    call: (_, act) => act(api as unknown as StoreV1Client),
    backOff: async () => {
      nowMs += 1_000
    },
    nowMs: () => nowMs,
    close: () => {},
  })
  await expect(slow.untilJoined(learner)).rejects.toThrow(
    'waited 929 s for n4 (4) to get its vote: it is 100 entries behind',
  )
})
