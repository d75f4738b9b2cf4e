// Times services one step beside their plain use, each against that use. It needs a built clone, no root, and nfs-ls.
// node scripts/measure/time-services.mjs [CHECKOUT]
import { execFile } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'

const CHECKOUT = resolve(process.argv[2] ?? fileURLToPath(new URL('../..', import.meta.url)))
const NFS_PORT = 27_049
const ROUNDS = 3

const { checkNodeConfig, Node } = await import(join(CHECKOUT, 'dist/node/index.js'))
const machines = await import(join(CHECKOUT, 'dist/state-machine/index.js'))
const folder = mkdtempSync(join(tmpdir(), 'putnext-services-'))
process.on('exit', () => rmSync(folder, { recursive: true }))

/** @param {string} program @param {string[]} args */
const run = (program, ...args) => promisify(execFile)(program, args, { maxBuffer: 2 ** 26, timeout: 60_000 })
/** @param {string[]} args */
const putnext = (...args) => run(process.execPath, join(CHECKOUT, 'dist/cli/main.js'), ...args)

/** @param {() => Promise<unknown>} work @returns the CPU time of this process, in ms */
async function cpuMs(work) {
  const before = process.cpuUsage()
  await work()
  const { user, system } = process.cpuUsage(before)
  return (user + system) / 1_000
}

/** @param {() => Promise<unknown>} work */
async function wallMs(work) {
  const before = performance.now()
  await work()
  return performance.now() - before
}

/** The two take turns. @param {string} job @param {() => Promise<number>} plain @param {() => Promise<number>} variant */
async function compare(job, plain, variant) {
  /** @type {[number[], number[]]} */
  const series = [[], []]
  for (let round = 0; round < ROUNDS; round++) {
    series[0].push(await plain())
    series[1].push(await variant())
  }
  const [one = 0, other = 0] = series.map(ms => ms.sort((a, b) => a - b)[ROUNDS >> 1])
  console.log(`| ${job} | ${one.toFixed(0)} | ${other.toFixed(0)} | ${(other / one).toFixed(1)} |`)
}

/** @param {string} directory @param {number} count @returns the paths */
function makeFiles(directory, count) {
  mkdirSync(directory, { recursive: true })
  const paths = Array.from({ length: count }, (_, i) => join(directory, `f${i}`))
  for (const path of paths) writeFileSync(path, '')
  return paths
}

/** @param {number} count */
async function timeListing(count) {
  const directory = join(folder, `data/${count}`)
  makeFiles(directory, count)
  const url = `nfs://127.0.0.1/data/${count}?nfsport=${NFS_PORT}&mountport=${NFS_PORT}`
  const list = () => cpuMs(() => run('nfs-ls', url))
  let added = 0
  await compare(
    `NFS server, CPU time: list ${count} names; while 20 files a second are added`,
    () => sleep(200).then(list),
    () => {
      const writer = setInterval(() => writeFileSync(join(directory, `new${added++}`), ''), 50)
      return list().finally(() => clearInterval(writer))
    },
  )
}

/** @param {number} count */
async function timeCopies(count) {
  const paths = makeFiles(join(folder, 'small'), count)
  let copies = 0
  /** @param {string[]} args */
  function copy(...args) {
    mkdirSync(join(folder, `data/copy${++copies}`))
    return wallMs(() => putnext('fs', 'cp', ...args, `nfs://127.0.0.1:${NFS_PORT}/data/copy${copies}`))
  }
  await compare(
    `putnext fs cp, wall time: ${count} files as a directory; one by one as arguments`,
    () => copy('-r', join(folder, 'small')),
    () => copy(...paths),
  )
}

async function timeNfs() {
  mkdirSync(join(folder, 'data'))
  const exports = { data: { directory: join(folder, 'data'), squash: 'none', insecure: true } }
  const nfs = { kernel: true, address: '127.0.0.1', port: NFS_PORT, from: ['127.0.0.1'], exports }
  const node = await Node.start(
    checkNodeConfig({ version: 1, name: 'nfs', control: false, services: { nfs } }),
  )
  for (const count of [1_000, 10_000]) await timeListing(count)
  await timeCopies(300)
  await node.close()
}

/** @param {number} count */
async function timeWaits(count) {
  const machine = machines.defineStateMachine({
    name: 'rows',
    initial: () => ({ rows: new machines.Table() }),
    commands: { touch: (/** @type {any} */ { rows }) => void rows.set(-1, 0) },
    queries: { has: (/** @type {any} */ { rows }, /** @type {number} */ key) => rows.has(key) },
  })
  const node = await Node.start(checkNodeConfig({ version: 1, name: 'rows', control: false }))
  const members = ['127.0.0.1']
  const directory = join(folder, `rows${count}`)
  const member = await machines.startStateMachine(node, machine, { directory, members })
  const client = await machines.connectStateMachine(node, machine, { members })
  /** @param {(i: number) => number} keyOf */
  async function commandsWhileWaiting(keyOf) {
    const ending = new AbortController()
    const options = { changedFrom: false, signal: ending.signal }
    const waits = Promise.allSettled(Array.from({ length: count }, (_, i) => client.has(keyOf(i), options)))
    await sleep(1_500)
    const ms = await cpuMs(async () => {
      for (let i = 0; i < 40; i++) await Promise.all([client.touch(), sleep(50)])
    })
    ending.abort()
    await waits
    return ms
  }
  await compare(
    `state machine, CPU time: 40 commands in 2 s while ${count} equal queries wait; different ones`,
    () => commandsWhileWaiting(() => 0),
    () => commandsWhileWaiting(i => i),
  )
  await client.close()
  await member.close()
  await node.close()
}

console.log('| job | plain, ms | variant, ms | ratio |\n| --- | --- | --- | --- |')
await timeNfs()
for (const count of [1_000, 10_000]) await timeWaits(count)
