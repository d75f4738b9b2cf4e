#!/usr/bin/env node
// Times the requests of Kubernetes' apiserver on our store and on etcd: same disk, same run, in turns.
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, openSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { Agent, request } from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { median } from '../dist/bench/documents.js'
import { enterInstalled } from './project/build/installed.mjs'

const USAGE = `usage: scripts/time-apiserver.mjs [--members 1,3] [--rounds 9] [--clients 1] [--etcd FILE] [--apiserver FILE] [--putnext FILE]

Starts our store and etcd, each with a kube-apiserver. In each round, both create, change, read, list and delete
ConfigMaps. Prints ms for a request, and ours divided by etcd's. Needs root and a build; runs in a network namespace of
its own, with its data in TMPDIR.`
const { values: options } = parseArgs({
  options: {
    members: { type: 'string', default: '1,3' },
    rounds: { type: 'string', default: '9' },
    clients: { type: 'string', default: '1' },
    etcd: { type: 'string', default: 'etcd' },
    apiserver: { type: 'string', default: 'kube-apiserver' },
    putnext: { type: 'string' },
    help: { type: 'boolean' },
  },
})
const sizes = options.members.split(',').map(Number)
const [rounds, clients] = [Number(options.rounds), Number(options.clients)]
/** ConfigMaps of one round. One list follows every tenth. */
const OBJECTS = 50
/** Rounds that are not counted: V8 compiles meanwhile. */
const WARM_ROUNDS = 4
const START_MS = 180_000

if (options.help || !sizes.every(size => size === 1 || size === 3) || !(rounds >= 1 && clients >= 1)) {
  console.log(USAGE)
  process.exit(options.help ? 0 : 2)
}
const main = options.putnext ?? `${await enterInstalled()}/dist/cli/main.js`
if (process.env['TIME_APISERVER_INSIDE'] === undefined) {
  const env = { ...process.env, TIME_APISERVER_INSIDE: '1' }
  // Ctrl-C reaches the child too, which cleans up.
  process.on('SIGINT', () => {})
  process.exit(spawnSync('unshare', ['-n', ...process.argv], { stdio: 'inherit', env }).status ?? 1)
}

/** @typedef {(method: string, path: string, body?: object) => Promise<string>} Call */

const folder = mkdtempSync(join(tmpdir(), 'time-apiserver-'))
const env = { ...process.env, PUTNEXT_STATE_DIR: join(folder, 'state') }
/** @type {Map<string, import('node:child_process').ChildProcess>} */
const children = new Map()
/** @param {string} line */
const ip = line => execFileSync('ip', line.split(' '))
/** @param {object} values */
const flags = values => Object.entries(values).map(([name, value]) => `--${name}=${value}`)
/** @param {string} name */
const logOf = name => readFileSync(join(folder, `${name}.log`), 'utf8')
/** @param {number[]} values */
const sum = values => values.reduce((a, b) => a + b, 0)

/** @param {string} name @param {string} program @param {string[]} args */
function start(name, program, args) {
  const log = openSync(join(folder, `${name}.log`), 'w')
  children.set(name, spawn(program, args, { cwd: folder, env, stdio: ['ignore', log, log] }))
}

function stopAll() {
  for (const child of children.values()) child.kill('SIGKILL')
  children.clear()
}

/** @param {string} name @param {() => unknown} isReady */
async function untilReady(name, isReady) {
  for (const end = Date.now() + START_MS; !(await isReady()); await sleep(200))
    if (children.get(name)?.exitCode !== null || Date.now() > end)
      throw new Error(`${name} did not start:\n${logOf(name).slice(-2_000)}`)
}

/** One node on a TUN device, or three on a bridge. @param {number} size @returns the URLs for clients */
async function startOurs(size) {
  const numbers = [1, 2, 3].slice(0, size)
  const address = (/** @type {number} */ n) => `10.79.${size}.1${n}`
  for (const n of numbers) {
    const name = `n${size}${n}`
    const device =
      size === 1
        ? { driver: 'tun', kernel: { addresses: ['10.79.1.1/24'] } }
        : { driver: 'tap', kernel: { bridge: 'br0' } }
    const links = [{ name: 'eth0', device: name, addresses: [`${address(n)}/24`], ...device }]
    const services = { store: { directory: name, replicated: size > 1 }, etcd: true }
    writeFileSync(
      join(folder, `${name}.yaml`),
      JSON.stringify({ version: 1, name, guard: false, links, services }),
    )
    start(name, process.execPath, [main, 'node', 'run', `${name}.yaml`])
  }
  for (const n of numbers) await untilReady(`n${size}${n}`, () => /^ready/m.test(logOf(`n${size}${n}`)))
  const found = [main, 'cluster', 'found', 'n31', address(2), address(3)]
  if (size > 1) execFileSync(process.execPath, found, { env, stdio: 'pipe' })
  return numbers.map(n => `http://${address(n)}:2379`)
}

/** @param {number} size */
function startEtcd(size) {
  const numbers = [1, 2, 3].slice(0, size)
  /** @param {number} n @param {number} port */
  const url = (n, port) => `http://127.0.${size}.${n}:${port}`
  for (const n of numbers) {
    const name = `e${size}${n}`
    const [client, peer] = [url(n, 2379), url(n, 2380)]
    const settings = {
      ...{ name, 'data-dir': name, 'listen-client-urls': client, 'advertise-client-urls': client },
      ...{ 'listen-peer-urls': peer, 'initial-advertise-peer-urls': peer },
      'initial-cluster': numbers.map(other => `e${size}${other}=${url(other, 2380)}`),
    }
    start(name, options.etcd, flags(settings))
  }
  return numbers.map(n => url(n, 2379))
}

/** @param {number} port @param {string[]} stores @returns {Promise<Call>} sends it a request, and throws unless that succeeds */
async function startApiserver(port, stores) {
  const name = `api${port}`
  const settings = {
    ...{ 'etcd-servers': stores, 'bind-address': '127.0.0.1', 'secure-port': port, 'cert-dir': name },
    ...{ 'advertise-address': '10.79.3.1', 'service-cluster-ip-range': '10.0.0.0/16' },
    ...{ 'token-auth-file': 'tokens.csv', 'authorization-mode': 'RBAC' },
    ...{ 'service-account-key-file': 'key.pem', 'service-account-signing-key-file': 'key.pem' },
    'service-account-issuer': 'https://kubernetes.default.svc',
  }
  start(name, options.apiserver, flags(settings))
  // The apiserver signs its own certificate.
  const agent = new Agent({ keepAlive: true, rejectUnauthorized: false })
  /** @type {Call} */
  const call = async (method, path, body) => {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json'
    const headers = { authorization: 'Bearer token', 'content-type': type }
    const sent = request({ host: '127.0.0.1', port, method, path, headers, agent }).end(JSON.stringify(body))
    const [response] = await once(sent, 'response')
    const answer = Buffer.concat(await response.toArray()).toString()
    if (response.statusCode >= 300) throw new Error(`${method} ${path}: ${answer}`)
    return answer
  }
  await untilReady(name, () => call('GET', '/readyz').catch(() => false))
  await call('POST', '/api/v1/namespaces', { metadata: { name: 'load' } })
  return call
}

/** The apiserver's own totals of its requests to the store about ConfigMaps. @param {Call} call */
async function storeTotals(call) {
  const lines = (await call('GET', '/metrics')).split('\n').filter(line => /configmaps/i.test(line))
  /** @param {string} name */
  const total = name =>
    sum(lines.filter(line => line.startsWith(name)).map(line => Number(line.split(' ').at(-1))))
  return {
    ms: total('etcd_request_duration_seconds_sum') * 1_000,
    count: total('etcd_request_duration_seconds_count'),
  }
}

/** Processor time so far of the members of a store, in ms. @param {string} prefix - of their names */
function processorMs(prefix) {
  const threads = [...children]
    .filter(([name]) => name.startsWith(prefix))
    .flatMap(([, { pid }]) => readdirSync(`/proc/${pid}/task`).map(id => `/proc/${pid}/task/${id}/schedstat`))
  return sum(threads.map(file => Number.parseInt(readFileSync(file, 'utf8'), 10))) / 1e6
}

/** @param {Call} call @param {string} prefix @returns {Promise<Record<string, number>>} mean ms by kind of request */
async function runRound(call, prefix) {
  const base = '/api/v1/namespaces/load/configmaps'
  /** @type {Record<string, number[]>} */
  const times = { create: [], patch: [], get: [], list: [], delete: [] }
  /** @param {string} kind @param {Parameters<Call>} args */
  const timed = async (kind, ...args) => {
    const began = performance.now()
    await call(...args)
    times[kind]?.push(performance.now() - began)
  }
  const before = await storeTotals(call)
  const usedBefore = processorMs(prefix)
  let next = 0
  const client = async () => {
    for (let n = next++; n < OBJECTS; n = next++) {
      await timed('create', 'POST', base, { metadata: { name: `c${n}` }, data: { v: 'x'.repeat(300) } })
      await timed('patch', 'PATCH', `${base}/c${n}`, { data: { v: 'y'.repeat(300) } })
      await timed('get', 'GET', `${base}/c${n}`)
      if (n % 10 === 9) await timed('list', 'GET', `${base}?limit=50`)
    }
  }
  await Promise.all(Array.from({ length: clients }, client))
  for (let n = 0; n < OBJECTS; n++) await timed('delete', 'DELETE', `${base}/c${n}`)
  const usedMs = processorMs(prefix) - usedBefore
  const after = await storeTotals(call)
  const kinds = Object.entries({ ...times, 'all requests': Object.values(times).flat() })
  return {
    ...Object.fromEntries(kinds.map(([kind, ms]) => [kind, sum(ms) / ms.length])),
    'processor of store': usedMs / (after.count - before.count),
    'apiserver to store': (after.ms - before.ms) / (after.count - before.count),
  }
}

/** @param {string} title @param {string[]} cells */
const printRow = (title, cells) =>
  console.log(title.padEnd(20) + cells.map(cell => cell.padStart(10)).join(''))

/** @param {number} size */
async function compare(size) {
  const [ourUrls, etcdUrls] = [await startOurs(size), startEtcd(size)]
  const [ours, etcd] = await Promise.all([
    startApiserver(6_440 + size, ourUrls),
    startApiserver(6_450 + size, etcdUrls),
  ])
  /** @type {Record<string, { ours: number, etcd: number }[]>} */
  const results = {}
  for (let round = -WARM_ROUNDS; round < rounds; round++) {
    const first = round % 2 === 0 ? await runRound(etcd, 'e') : null
    const ourMs = await runRound(ours, 'n')
    const etcdMs = first ?? (await runRound(etcd, 'e'))
    if (round < 0) continue
    for (const [kind, ms] of Object.entries(ourMs))
      results[kind] = [...(results[kind] ?? []), { ours: ms, etcd: etcdMs[kind] ?? NaN }]
  }
  console.log()
  printRow(size === 1 ? 'one node' : 'three nodes', ['ours, ms', 'etcd, ms', 'ratio', 'lowest', 'highest'])
  for (const [kind, pairs] of Object.entries(results)) {
    const ratios = pairs.map(pair => pair.ours / pair.etcd)
    const medians = [pairs.map(pair => pair.ours), pairs.map(pair => pair.etcd), ratios].map(median)
    printRow(
      kind,
      [...medians, Math.min(...ratios), Math.max(...ratios)].map(figure => figure.toFixed(2)),
    )
  }
  stopAll()
}

process.on('exit', () => {
  stopAll()
  rmSync(folder, { recursive: true, force: true, maxRetries: 10 })
})
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130))
for (const program of [options.etcd, options.apiserver])
  console.log(execFileSync(program, ['--version'], { encoding: 'utf8' }).split('\n')[0])
mkdirSync(env.PUTNEXT_STATE_DIR, { mode: 0o700 })
const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2_048 })
writeFileSync(join(folder, 'key.pem'), privateKey.export({ type: 'pkcs1', format: 'pem' }))
writeFileSync(join(folder, 'tokens.csv'), 'token,admin,admin,system:masters\n')
ip('link set lo up')
ip('link add br0 address 02:00:00:00:79:01 up type bridge')
ip('address add 10.79.3.1/24 dev br0')
for (const size of sizes) await compare(size)
