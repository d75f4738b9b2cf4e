/** What happens to members of a cluster by chance, and what has to hold then. */
import '../../src/entry/with-plugins.ts'
import { MemberWorld, type Process } from './member-world.ts'

const MEMBERS = ['a', 'b', 'c', 'd', 'e']
const PIECES = Array.from({ length: 11 }, (_, at) => `p${at}`)
/** Clocks differ from the store's by 1 % at the most. */
const SPEEDS = [0.99, 0.995, 1, 1.005, 1.01]
/** Who dropped out too often comes back after a minute. */
const CALM_MS = 90_000
const LEAVING_MS = 15_000
const STEADY_MS = 20_000

export interface MemberRun {
  readonly problems: readonly string[]
  readonly seconds: number
  readonly views: number
}

/** @param seconds - with faults; then comes a calm time */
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
  await w.run(CALM_MS)
  const before = w.views.size
  const work = JSON.stringify(w.work)
  await w.run(STEADY_MS)
  if (w.views.size !== before || JSON.stringify(w.work) !== work) w.fail('the cluster does not come to rest')
  checkCalm(w)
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

/** Everybody is in the view, one is the master, and all work is done, in equal parts. */
function checkCalm(w: MemberWorld): void {
  const members = [...w.processes.values()].map(({ member }) => member)
  const [view] = members.map(member => member.view)
  if (view?.members.length !== MEMBERS.length) w.fail(`the view has ${view?.members.map(({ name }) => name)}`)
  if (members.filter(({ isMaster }) => isMaster).length !== 1) w.fail('there is no master')
  const counts = Object.values(w.work).map(({ length }) => length)
  if (counts.reduce((sum, count) => sum + count, 0) !== PIECES.length) w.fail(`work: ${counts}`)
  if (Math.max(...counts) - Math.min(...counts) > 1) w.fail(`work is not shared: ${counts}`)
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
