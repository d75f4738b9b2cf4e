// Measures a state machine on three members, each a process on loopback with its files in the temporary folder.
//   node scripts/measure/time-state-machine.mjs pauses [ROWS]    the longest pauses with a large Table, under load
//   node scripts/measure/time-state-machine.mjs rate OTHER [ROWS] commands a second with a Map, against another build
//   node scripts/measure/time-state-machine.mjs restart [ROWS]   a single member's restart after a week, against a minute
// A pause is the CPU time of a member's main thread between two ticks of a timer, so other programs count for little.
// A CPU second is one of the busiest member's main thread.

import { fork } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { resolve } from 'node:path'
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'

const SELF = fileURLToPath(import.meta.url)
const ROOT = resolve(SELF, '../../..')
const FIRST_PORT = 27_386
const FILL_ROWS = 500
const CALLERS = 64
const PAUSE_MS_MAX = 50
const RATE_PAIRS = 9
const RATE_ROUNDS = 12
/** The number of callers, and of their commands in a round. */
const RATE_LOADS = [
  { callers: CALLERS, count: 10_000 },
  { callers: 1, count: 150 },
]

const RESTART_ROUNDS = 5
const WEEK_MINUTES = 7 * 24 * 60
/** Where in the cycle from one snapshot to the next a member is killed. */
const KILL_SHARES = [0.05, 0.5, 0.98]
const ALONE = { port: FIRST_PORT + 6, members: [`127.0.0.1:${FIRST_PORT + 6}`] }

const cpuMs = () => {
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1_000
}

/** @param {string} checkout @param {string} kind - `Table` or `Map` */
async function load(checkout, kind) {
  const library = await import(resolve(checkout, 'dist/state-machine/index.js'))
  const { kernelHost } = await import(resolve(checkout, 'dist/kernel/index.js'))
  /** @typedef {{ lastId: number, jobs: Map<number, { id: number, body: string, tries: number }> }} State */
  /** @param {State} state */
  const submit = state => {
    const id = ++state.lastId
    state.jobs.set(id, { id, body: `job number ${id}`, tries: 0 })
  }
  const machine = library.defineStateMachine({
    name: 'jobs',
    initial: () => ({ lastId: 0, jobs: kind === 'Table' ? new library.Table() : new Map() }),
    commands: {
      /** @param {State} state @param {number} rows */
      fill(state, rows) {
        for (let count = 0; count < rows; count++) submit(state)
      },
      /** Adds a row, changes one and deletes the first. @param {State} state @param {{ share: number }} argument */
      turn(state, { share }) {
        submit(state)
        const job = state.jobs.get(state.lastId - Math.floor(share * state.jobs.size))
        if (job) job.tries++
        state.jobs.delete(state.lastId - state.jobs.size + 1)
      },
    },
    queries: { size: (/** @type {State} */ state) => state.jobs.size },
  })
  return { library, machine, host: kernelHost() }
}

/** @param {string} directory */
const snapshotIn = directory =>
  readdirSync(directory, { recursive: true }).findLast(name => /snapshot[^.]*$/.test(`${name}`))

/** @param {string[]} parameters */
async function runMember([checkout = '', kind = '', directory = '', address = '', ...members]) {
  const { library, machine, host } = await load(checkout, kind)
  let [lastMs, pauseMs, lastWallMs, wallMs] = [cpuMs(), 0, performance.now(), 0]
  const port = Number(address.split(':')[1])
  const options = { directory, members, port, snapshotBytes: kind === 'Table' ? 2 ** 20 : undefined }
  const member = await library.startStateMachine(host, machine, options)
  let [wasLeading, elections] = [false, 0]
  lastMs = cpuMs()
  lastWallMs = performance.now()
  const tick = () => {
    const [nowMs, nowWallMs] = [cpuMs(), performance.now()]
    pauseMs = Math.max(pauseMs, nowMs - lastMs)
    wallMs = Math.max(wallMs, nowWallMs - lastWallMs)
    lastMs = nowMs
    lastWallMs = nowWallMs
    const isLeading = member.status().role === 'leader'
    if (isLeading && !wasLeading) elections++
    wasLeading = isLeading
  }
  // The ticks would count against the rate.
  if (kind === 'Table') setInterval(tick, 2)
  process.on('disconnect', () => process.exit())
  process.on('message', () => {
    const { role, applied } = member.status()
    process.send?.({
      role,
      applied,
      elections,
      pauseMs: Math.round(pauseMs),
      wallMs: Math.round(wallMs),
      cpuMs: Math.round(cpuMs() * 10) / 10,
      snapshot: snapshotIn(directory),
    })
    pauseMs = wallMs = elections = 0
  })
  process.send?.('ready')
}

/** @param {string} checkout @param {string} kind */
async function startGroup(checkout, kind, firstPort = FIRST_PORT) {
  const members = [0, 1, 2].map(at => `127.0.0.1:${firstPort + at}`)
  const folder = mkdtempSync(`${tmpdir()}/time-state-machine-`)
  /** @param {number} at */
  const start = async at => {
    const child = fork(SELF, ['member', checkout, kind, `${folder}/${at}`, `${members[at]}`, ...members])
    await once(child, 'message')
    return child
  }
  const children = await Promise.all([0, 1, 2].map(start))
  const { library, machine, host } = await load(checkout, kind)
  const client = await library.connectStateMachine(host, machine, { members, timeoutMs: 60_000 })
  /** @param {import('node:child_process').ChildProcess} child */
  const stop = async child => child.kill('SIGKILL') && once(child, 'exit')
  return {
    client,
    /** What each running member has seen since the last report. */
    report: () =>
      Promise.all(
        children.map(async child => {
          if (!child.connected) return {}
          child.send('report')
          return (await once(child, 'message'))[0]
        }),
      ),
    /** @param {number} count @param {string} pad - makes the log grow */
    async turn(count, pad = '', callers = CALLERS) {
      let left = count
      const caller = async () => {
        while (left-- > 0) await client.turn({ share: Math.random(), pad })
      }
      await Promise.all(Array.from({ length: callers }, caller))
    },
    stop: (/** @type {number} */ at) => stop(children[at] ?? process.exit(1)),
    restart: async (/** @type {number} */ at) => void (children[at] = await start(at)),
    async [Symbol.asyncDispose]() {
      await client.close()
      await Promise.all(children.map(stop))
      await host[Symbol.asyncDispose]()
      rmSync(folder, { recursive: true })
    },
  }
}

/** @param {number} rows */
async function pauses(rows) {
  await using group = await startGroup(ROOT, 'Table')
  let [longestMs, elected] = [0, 0]
  /** @param {string} title */
  const show = async title => {
    const reports = await group.report()
    console.log(title)
    console.table(reports)
    for (const { pauseMs = 0, elections = 0 } of reports) {
      longestMs = Math.max(longestMs, pauseMs)
      elected += elections
    }
    return reports
  }
  await group.turn(1)
  await group.report()
  for (let count = 0; count < rows; count += 4 * FILL_ROWS)
    await Promise.all([1, 2, 3, 4].map(() => group.client.fill(FILL_ROWS)))
  await show(`filling ${rows} rows`)
  // A snapshot is due when the log has grown by the size of the last one.
  const pad = 'x'.repeat(4_000)
  const commands = Math.ceil(rows / 60)
  await group.turn(commands, pad)
  const follower = (await show('commands and snapshots')).findIndex(({ role }) => role === 'follower')
  await group.stop(follower)
  await group.turn(2 * commands, pad)
  const { applied } = (await show('one member is down')).find(({ role }) => role === 'leader')
  await group.restart(follower)
  await group.turn(commands / 2)
  for (let left = 30; left > 0; left--) {
    await sleep(5_000)
    const reports = await show('it returns, and gets a snapshot')
    if (reports[follower].applied < applied) continue
    const share = (longestMs / PAUSE_MS_MAX).toFixed(2)
    console.log(
      `longest pause: ${longestMs} ms, ${share} of ${PAUSE_MS_MAX} ms; changes of leader: ${elected}`,
    )
    return
  }
  throw new Error('the member has not caught up')
}

/** @param {number[]} values */
const median = values => values.toSorted((a, b) => a - b)[values.length >> 1] ?? 0

/**
 * Starts both groups, which then take turns, so that a changing load on the machine hits both.
 * @param {string} other @param {number} rows
 * @returns for each load and unit, the median rates and the median of their ratios
 */
async function ratesOfPair(other, rows) {
  await using own = await startGroup(ROOT, 'Map')
  await using former = await startGroup(other, 'Map', FIRST_PORT + 3)
  for (const group of [own, former]) {
    await group.client.fill(rows)
    await group.turn(30_000)
  }
  const results = []
  for (const { callers, count } of RATE_LOADS) {
    /** @param {typeof own} group */
    const round = async group => {
      const before = await group.report()
      const startMs = performance.now()
      await group.turn(count, '', callers)
      const wallMs = performance.now() - startMs
      const spentMs = (await group.report()).map(({ cpuMs }, at) => cpuMs - before[at].cpuMs)
      return { second: (1_000 * count) / wallMs, 'CPU second': (1_000 * count) / Math.max(...spentMs) }
    }
    const rounds = []
    for (let left = RATE_ROUNDS; left > 0; left--)
      rounds.push(
        left % 2 === 0
          ? { now: await round(own), was: await round(former) }
          : { was: await round(former), now: await round(own) },
      )
    for (const unit of /** @type {const} */ (['second', 'CPU second']))
      results.push({
        title: `${callers} calling, commands a ${unit}`,
        now: median(rounds.map(({ now }) => now[unit])),
        was: median(rounds.map(({ was }) => was[unit])),
        ratio: median(rounds.map(({ now, was }) => now[unit] / was[unit])),
      })
  }
  return results
}

/** The ratio differs by several percent from one start of the processes to the next. @param {string} other @param {number} rows */
async function rate(other, rows) {
  const results = []
  for (let left = RATE_PAIRS; left > 0; left--) results.push(...(await ratesOfPair(other, rows)))
  for (const [title, pairs] of Map.groupBy(results, ({ title }) => title)) {
    const rates = [pairs.map(({ now }) => now), pairs.map(({ was }) => was)].map(median).map(Math.round)
    const ratios = pairs.map(({ ratio }) => ratio)
    const range = `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`
    console.log(`${title}: ${rates.join(' against ')}; median ratio ${median(ratios).toFixed(2)} (${range})`)
  }
}

/**
 * Gives a single member one command a minute, with both of its clocks moved on by hand. A copy of its directory is what
 * a kill would leave.
 * @param {string} folder @param {number} rows
 * @returns the names of the copies in `folder`
 */
async function age(folder, rows) {
  let minutes = 0
  const [wallMs, steadyMs] = [Date.now, performance.now.bind(performance)]
  Date.now = () => wallMs() + minutes * 60_000
  performance.now = () => steadyMs() + minutes * 60_000
  const { library, machine, host } = await load(ROOT, 'Table')
  const directory = `${folder}/member`
  const start = () => library.startStateMachine(host, machine, { ...ALONE, directory })
  let member = await start()
  const client = await library.connectStateMachine(host, machine, { members: ALONE.members })
  /** @type {string[]} */
  const names = []
  /** @param {string} name */
  const keep = async name => {
    await sleep(300)
    cpSync(directory, `${folder}/${name}`, { recursive: true })
    names.push(name)
  }
  /** @param {string} name */
  const keepStopped = async name => {
    await member.close()
    await keep(name)
  }
  let [snapshot, savedAt, cycle] = [/** @type {unknown} */ (null), 0, 0]
  const passMinute = async () => {
    minutes++
    // The command, a checkpoint and its verdict.
    const applied = member.status().applied + 3
    await client.turn({ share: Math.random() })
    for (const endMs = steadyMs() + 1_000; member.status().applied < applied; await nextTurn())
      if (steadyMs() > endMs) throw new Error(`no comparison has followed the command of minute ${minutes}`)
    const latest = snapshotIn(directory)
    if (latest !== snapshot) [snapshot, savedAt, cycle] = [latest, minutes, minutes - savedAt]
  }
  await client.fill(rows)
  await member.close()
  member = await start()
  await client.size()
  await sleep(1_000)
  await passMinute()
  await keep('minute, kill')
  await keepStopped('minute, stop')
  member = await start()
  await client.size()
  await sleep(1_000)
  while (minutes < WEEK_MINUTES || savedAt < minutes) await passMinute()
  const [fromMinutes, cycleMinutes] = [savedAt, cycle]
  for (const share of KILL_SHARES) {
    while (minutes < fromMinutes + share * cycleMinutes) await passMinute()
    await keep(`week, kill ${minutes - savedAt} of ${cycleMinutes} minutes after a snapshot`)
  }
  await client.close()
  await keepStopped('week, stop')
  await host[Symbol.asyncDispose]()
  return names
}

/** Starts a member, and reports the CPU time of all threads until it has answered a query. @param {string} directory */
async function runRestart(directory) {
  const { library, machine, host } = await load(ROOT, 'Table')
  const processMs = () => (process.cpuUsage().user + process.cpuUsage().system) / 1_000
  const loadedMs = processMs()
  await library.startStateMachine(host, machine, { ...ALONE, directory })
  await (await library.connectStateMachine(host, machine, { members: ALONE.members })).size()
  process.send?.({ member: processMs() - loadedMs, process: processMs() }, () => process.exit())
}

/** @param {number} rows */
async function restart(rows) {
  const folder = mkdtempSync(`${tmpdir()}/time-state-machine-`)
  try {
    const names = await age(folder, rows)
    /** @type {{ name: string, member: number, process: number }[]} */
    const runs = []
    for (let left = RESTART_ROUNDS; left > 0; left--)
      for (const name of names) {
        cpSync(`${folder}/${name}`, `${folder}/run`, { recursive: true })
        const child = fork(SELF, ['restarted', `${folder}/run`])
        child.on('message', spent => runs.push({ name, .../** @type {any} */ (spent) }))
        if ((await once(child, 'close'))[0] !== 0) throw new Error(`the restart has failed: ${name}`)
        rmSync(`${folder}/run`, { recursive: true })
      }
    for (const part of /** @type {const} */ (['member', 'process'])) {
      /** @param {string} name */
      const msOf = name => median(runs.filter(run => run.name === name).map(run => run[part]))
      /** @param {string} name */
      const ratioOf = name => msOf(name) / msOf(name.includes('kill') ? 'minute, kill' : 'minute, stop')
      console.log(
        part === 'member' ? 'from startStateMachine() on' : 'with the start of Node.js and the imports',
      )
      console.table(
        names.map(name => ({ name, cpuMs: Math.round(msOf(name)), ratio: ratioOf(name).toFixed(2) })),
      )
      const kills = names.filter(name => name.startsWith('week, kill')).map(ratioOf)
      console.log(`after a kill: median ${median(kills).toFixed(2)}, worst ${Math.max(...kills).toFixed(2)}`)
    }
  } finally {
    rmSync(folder, { recursive: true })
  }
}

const [mode, ...rest] = process.argv.slice(2)
if (mode === 'member') await runMember(rest)
else if (mode === 'restarted' && rest[0]) await runRestart(rest[0])
else if (mode === 'restart') await restart(Number(rest[0] ?? 25_000))
else if (mode === 'pauses') await pauses(Number(rest[0] ?? 2_000_000))
else if (mode === 'rate' && rest[0]) await rate(rest[0], Number(rest[1] ?? FILL_ROWS))
else throw new Error('usage: time-state-machine.mjs pauses [ROWS] | restart [ROWS] | rate OTHER [ROWS]')
