// The machine under scripts/figures and scripts/check-speed: what it must have, when it is quiet, and one run on it.

import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, existsSync, statfsSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { findBrowser } from '../browsers.mjs'
import { install } from '../build/installed.mjs'
import { NEEDS } from './plan.mjs'

/** @typedef {import('./marks.mjs').Bench} Bench */
/** @typedef {import('../build/installed.mjs').Installed} Installed */

const INSTALL = 'scripts/install-peers installs it'
/** Magic number of the file system in memory. */
const TMPFS = 0x0102_1994
/** Time for which the machine must be quiet, in ms. */
const QUIET_MS = 500
/** Time in which an interrupted run must have cleaned up, in ms. */
const CLEAN_UP_MS = 20_000

/** @returns {Promise<Bench>} */
export function loadBench() {
  // By a name that the type checker does not follow: it runs before dist/ is there.
  return import(new URL('../../../dist/bench/documents.js', import.meta.url).href)
}

/** @param {() => unknown} check @returns {string | null} the text of its error */
function refusalOf(check) {
  try {
    check()
    return null
  } catch (error) {
    const { message, hint } = /** @type {Error & { hint?: string }} */ (error)
    return hint === undefined ? message : `${message}: ${hint}`
  }
}

/** @param {boolean} isThere @param {string} name @param {string} remedy */
const unless = (isThere, name, remedy = INSTALL) => (isThere ? null : `${name} is missing: ${remedy}`)

/** @param {string} name */
const program = name => unless(spawnSync('sh', ['-c', 'command -v "$0"', name]).status === 0, name)

/** Each returns what is wrong, or null. @type {Readonly<Record<string, (bench: Bench) => string | null>>} */
const CHECKS = {
  root: bench => refusalOf(bench.requirePrivileges),
  peers: () =>
    unless(spawnSync('scripts/build-peers').status === 0, 'a program in C', 'run scripts/build-peers'),
  disk: () =>
    statfsSync(tmpdir()).type === TMPFS ? 'TMPDIR is in memory: set it to a folder on a disk' : null,
  chromium: () => unless(findBrowser('chrome') !== null, 'chromium'),
  express: () => unless(existsSync('node_modules/express'), 'express', 'run npm install'),
  grpc: () => unless(existsSync('node_modules/@grpc/grpc-js'), '@grpc/grpc-js', 'run npm install'),
  libtirpc: () => unless(existsSync('build/peers-bin/rpc-load'), 'libtirpc-dev'),
  sqlite: () => unless(existsSync('build/peers-bin/sqlite-load'), 'libsqlite3-dev'),
}

/**
 * Without a candidate most benchmarks only warn, and the page would lose a ratio.
 * @param {Bench} bench @param {readonly string[]} commands
 * @returns {{ text: string, commands: string[] }[]} each thing that is missing, with the commands that need it
 */
export function findMissing(bench, commands) {
  const needsOf = (/** @type {string} */ command) => [
    'root',
    'peers',
    'taskset',
    ...(NEEDS[command.split(' ')[0] ?? ''] ?? []),
  ]
  return [...new Set(commands.flatMap(needsOf))].flatMap(need => {
    const text = (CHECKS[need] ?? (() => program(need)))(bench)
    return text === null
      ? []
      : [{ text, commands: commands.filter(command => needsOf(command).includes(need)) }]
  })
}

/** Brings the clone's C and Go programs along, which each new installation would compile. @param {string} clone */
export function installBench(clone) {
  for (const args of [[], ['--rivals']]) spawnSync(join(clone, 'scripts/build-peers'), args)
  const putnext = install(clone)
  cpSync(join(clone, 'build/peers-bin'), join(putnext.root, 'build/peers-bin'), {
    recursive: true,
    dereference: true,
  })
  return putnext
}

/** Blocks until the machine is quiet. @param {Bench} bench @param {number} limitMs @returns {boolean} false if it stays busy */
export function waitForQuiet(bench, limitMs) {
  const end = performance.now() + limitMs
  // The files of the last run would otherwise go to the disk during the next one.
  spawnSync('sync', { timeout: Math.max(1, limitMs) })
  while (bench.describeMachine(QUIET_MS).busy) if (performance.now() > end) return false
  return true
}

/**
 * Runs `putnext bench COMMAND --json`, or a script in a network of its own. After `limitMs` it is interrupted, and killed if that does not end it.
 * @param {Installed} putnext @param {string} command
 * @param {{ limitMs: number, signal: AbortSignal, isSilent?: boolean }} options
 * @returns {Promise<{ code: number | null, output: string, fault: string | null }>}
 */
export async function runMeasurement({ node, main, env }, command, { limitMs, signal, isSilent = false }) {
  const words = command.split(' ')
  const [file = '', ...args] = command.startsWith('scripts/')
    ? ['scripts/project/test/apart', ...words]
    : [node, main, 'bench', ...words, '--json']
  // In a group of its own, so that Ctrl-C reaches it once, and its processes can be killed with it.
  const child = spawn(file, args, { env, stdio: ['ignore', 'pipe', 'pipe'], detached: true })
  let [output, said] = ['', '']
  child.stdout.setEncoding('utf8').on('data', text => (output += text))
  child.stderr.setEncoding('utf8').on('data', text => {
    said = (said + text).slice(-2_000)
    if (!isSilent) process.stderr.write(text)
  })
  /** @type {NodeJS.Timeout | undefined} */
  let killer
  const interrupt = () => {
    // A script in bash acts on a signal only after the program that it waits for has ended.
    if (child.pid && command.startsWith('scripts/')) process.kill(-child.pid, 'SIGINT')
    else child.kill('SIGINT')
    killer ??= setTimeout(() => child.pid && process.kill(-child.pid, 'SIGKILL'), CLEAN_UP_MS)
  }
  const limit = setTimeout(interrupt, limitMs)
  signal.addEventListener('abort', interrupt)
  if (signal.aborted) interrupt()
  const [code] = await once(child, 'close')
  signal.removeEventListener('abort', interrupt)
  clearTimeout(limit)
  clearTimeout(killer)
  if (code === 0) return { code, output, fault: null }
  const late = signal.aborted ? 'interrupted' : `no end within ${Math.round(limitMs / 1_000)} s`
  return {
    code,
    output,
    fault: killer === undefined ? `exit code ${code}: ${errorIn(output) ?? said.trim()}` : late,
  }
}

/** @param {string} json the output of a command that failed @returns {string | undefined} */
function errorIn(json) {
  try {
    return JSON.parse(json).error?.message
  } catch {
    return undefined
  }
}

/** @returns {AbortSignal} aborted by Ctrl-C or SIGTERM */
export function interruption() {
  const controller = new AbortController()
  for (const name of ['SIGINT', 'SIGTERM']) process.on(name, () => controller.abort())
  return controller.signal
}
