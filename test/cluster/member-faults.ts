/** What happens to members of a cluster by chance, and what has to hold then. */
import { judgeRecovery } from '../../src/distributed/campaign/recovery.ts'
import { doIf, put } from '../../src/distributed/cluster/steps.ts'
import { pick } from '../../src/lab/sim/fault-kinds.ts'
import { MemberWorld, type Process } from './member-world.ts'

const MEMBERS = ['a', 'b', 'c', 'd', 'e']
const PIECES = Array.from({ length: 11 }, (_, at) => `p${at}`)
/** Clocks differ from the store's by 1 % at the most. */
const SPEEDS = [0.99, 0.995, 1, 1.005, 1.01]
const STEPS_MS = [0, -86_400_000, 86_400_000]
/** A member that dropped out too often comes back after a minute. The cluster must then rest for a while. */
const RECOVERY_MS = 110_000
const LEAVING_MS = 15_000
const STEADY_MS = 20_000

export interface MemberRun {
  readonly problems: readonly string[]
  readonly seconds: number
  readonly views: number
}

/** @param seconds - with faults; then the world settles */
export async function runMembers(seed: number, seconds: number): Promise<MemberRun> {
  const w = await MemberWorld.open(seed)
  const { random } = w
  w.returnMs = 300
  w.stopsAtProblem = true
  const begin = (name: string): void => {
    w.start(name).machine.clockSpeed = SPEEDS[random.below(SPEEDS.length)]!
  }
  for (const name of MEMBERS) begin(name)
  await w.run(1_000)
  await w.world.until(w.processes.get('a')!.member.add('w', PIECES))
  const end = w.world.nowMs + seconds * 1_000
  const report = (): MemberRun => ({
    problems: w.problems,
    seconds: w.world.nowMs / 1_000,
    views: w.views.size,
  })
  while (w.world.nowMs < end) {
    if (w.problems.length > 0) return report()
    await fault(w, begin)
    await w.run(random.below(4) === 0 ? 8_000 : random.below(2_500))
  }
  for (const process of w.processes.values()) mend(process)
  // Those who are leaving have left then.
  await w.run(LEAVING_MS)
  if (w.problems.length > 0) return report()
  const [helper] = w.processes.values()
  await w.world.until(helper!.member.add('w', PIECES))
  for (const name of MEMBERS) if (!w.processes.has(name)) begin(name)
  await settle(w)
  return report()
}

async function fault(w: MemberWorld, begin: (name: string) => void): Promise<void> {
  const { random, world } = w
  const name = MEMBERS[random.below(MEMBERS.length)]!
  const process = w.processes.get(name)
  if (process === undefined) return begin(name)
  const { machine, link, member } = process
  const later = (undo: () => void): void => world.at(world.nowMs + random.below(9_000), undo)
  switch (random.below(11)) {
    case 0:
      return w.kill(name)
    case 1:
      machine.isPaused = true
      return later(() => {
        if (w.processes.get(name) === process) machine.isPaused = false
      })
    case 2:
    case 3:
    case 4: {
      const ways = [
        [true, true],
        [true, false],
        [false, true],
      ] as const
      link.isCut = [...ways[random.below(ways.length)]!]
      return later(() => {
        if (w.processes.get(name) === process) link.isCut = [false, false]
      })
    }
    case 5:
      link.delayMs = 1 + random.below(400)
      return
    case 6:
      machine.clockSpeed = SPEEDS[random.below(SPEEDS.length)]!
      return
    case 7:
      return w.restartStore(random.below(3_000))
    case 8:
      // Whoever is the master lets somebody decide.
      for (const { member } of w.processes.values())
        if (member.isMaster) void member.delegate('w', name).catch(() => {})
      return
    case 9: {
      const piece = PIECES[random.below(PIECES.length)]!
      void member.remove('w', [piece]).catch(() => {})
      return later(() => void member.add('w', [piece]).catch(() => {}))
    }
    default: {
      if (machine.isPaused) return
      void member.leave().then(() => {
        if (w.processes.get(name) === process) w.kill(name)
      })
    }
  }
}

function mend({ machine, link }: Process): void {
  machine.isPaused = false
  link.isCut = [false, false]
  link.delayMs = 1
}

/**
 * The last phase. All links get a new delay, wall clocks step, a newcomer dies while it joins, and one member may lose
 * its link for good. The members that lived through the faults must then share the work as fresh ones would.
 */
async function settle(w: MemberWorld): Promise<void> {
  const { random, world } = w
  const delayMs = pick(random, [1, 1, 30, 300])
  w.start('f')
  for (const { link, machine } of w.processes.values()) {
    link.delayMs = delayMs
    machine.wallErrorMs = pick(random, STEPS_MS)
  }
  world.machine('n1').wallErrorMs = pick(random, STEPS_MS)
  await w.run(random.below(12 * delayMs))
  w.kill('f')
  const lost = pick(random, [null, pick(random, MEMBERS)])
  if (lost !== null) w.processes.get(lost)!.link.isCut = [true, random.below(2) === 0]
  const names = MEMBERS.filter(name => name !== lost)
  const survivors = names.map(name => ({ name: `the member ${name}`, use: () => useMember(w, name, names) }))
  const bounds = { withinMs: RECOVERY_MS, pauseMs: 1_000 }
  const rest = { name: 'the cluster', use: restOf(w, names) }
  for (const problem of await judgeRecovery(w, [...survivors, rest], bounds)) w.fail(problem)
}

/** @throws Error unless the member knows all that are connected, and can write */
async function useMember(w: MemberWorld, name: string, names: readonly string[]): Promise<void> {
  const member = w.member(name)
  const listed = `${member.view?.members.map(seat => seat.name).sort()}`
  if (listed !== `${names}`) throw new Error(`its view has ${listed}`)
  await member.act('write', ({ store }) => doIf(store, [], [put(`settled/${name}`, new Uint8Array(0))]))
}

/** Returns a check that one member is the master, all work is done in equal parts, and nothing has changed for a while. */
function restOf(w: MemberWorld, names: readonly string[]): () => void {
  let [before, sinceMs] = ['', 0]
  return () => {
    const { work } = w
    const state = JSON.stringify([w.views.size, work])
    if (state !== before) [before, sinceMs] = [state, w.nowMs]
    const counts = names.map(name => work[name]!.length)
    if (names.filter(name => w.member(name).isMaster).length !== 1) throw new Error('there is no master')
    if (counts.reduce((sum, count) => sum + count) !== PIECES.length) throw new Error(`work: ${counts}`)
    if (Math.max(...counts) - Math.min(...counts) > 1) throw new Error(`work is not shared: ${counts}`)
    if (w.nowMs - sinceMs < STEADY_MS) throw new Error('it does not come to rest')
  }
}

const HEARTBEAT_MS = 500
/** Of a store on a disk, with the ways there and back. */
const COMMIT_MS = 20

/** A cluster whose work is spread. */
export async function running(
  names: readonly string[],
  seed = 1,
  pieces: readonly string[] = PIECES,
): Promise<MemberWorld> {
  const w = await MemberWorld.open(seed)
  for (const name of names) w.start(name)
  await w.run(1_000)
  await w.world.until(w.member(names[0]!).add('w', pieces))
  await w.run(5_000)
  return w
}

/** One member dies, or the two that would be master next. Others have their work soon. */
export async function runDeath(seed: number): Promise<MemberRun> {
  const w = await running(['a', 'b', 'c', 'd'], seed)
  const { random, world } = w
  await w.run(random.below(1_000))
  const dead = seed % 4 === 0 ? w.successors().slice(0, 2) : [['a', 'b', 'c', 'd'][random.below(4)]!]
  const missing = new Set(dead.flatMap(name => w.work[name]!))
  if (missing.size < 2 * dead.length) w.fail('the dead had no work')
  let noticedMs = 0
  w.onGone = () => {
    noticedMs = world.nowMs
  }
  w.onBegin = (name, piece) => {
    if (!missing.delete(piece.name)) return
    const ms = world.nowMs - noticedMs
    if (ms > 2 * HEARTBEAT_MS + COMMIT_MS) w.fail(`${name} has ${piece.name} after ${ms} ms`)
  }
  for (const name of dead) w.kill(name)
  await w.run(12_000)
  if (missing.size > 0) w.fail(`nobody has ${[...missing]}`)
  return { problems: w.problems, seconds: world.nowMs / 1_000, views: w.views.size }
}

/** A link that comes and goes: its member is let in three times, and then when it was well for a minute. */
export async function runFlapping(seed: number): Promise<MemberRun> {
  const w = await running(['a', 'b', 'c'], seed)
  const { link } = w.processes.get('c')!
  for (let i = 0; i < 20; i++) {
    link.isCut = [true, true]
    await w.run(6_000)
    link.isCut = [false, false]
    await w.run(2_000 + w.random.below(4_000))
  }
  const views = w.views.size
  if (views > 9) w.fail(`there are ${views} views`)
  await w.run(45_000)
  if (w.views.size !== views) w.fail('it was let in too early')
  await w.run(25_000)
  if (w.work['c']!.length < 3) w.fail('it was not let in again')
  return { problems: w.problems, seconds: w.world.nowMs / 1_000, views: w.views.size }
}
