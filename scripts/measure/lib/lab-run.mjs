// One run of a large lab, or of Mininet, for labs.mjs. Each time includes the start or the exit of its interpreter.

import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { loadBench } from '../../project/figures/machine.mjs'

/** @typedef {Record<string, number>} LabFigures by their headings */
/** @typedef {{ kind: 'stack' | 'linux', segments?: number, shareProcesses?: true, shareModules?: true }} LabShape */

export const [UP, DOWN, WHOLE, MEMORY] = ['up, s', 'down, s', 'up and down, s', 'PSS per node, MiB']
const TCP_PAIRS = 10
const ECHOED = 'x'.repeat(100_000)
/** Time after which a node has settled, so that its memory can be read, in ms. */
const STARTED_MS = 1_500
const MININET = `
import sys, time
from mininet.net import Mininet
from mininet.nodelib import LinuxBridge
from mininet.topo import SingleSwitchTopo
Mininet.inited = True  # Otherwise it raises limits of the whole machine, and leaves them so.
net = Mininet(SingleSwitchTopo(int(sys.argv[1])), switch=LinuxBridge, controller=None)
net.start()
print(time.time() * 1000)
net.stop()
`

/** @param {number} upMs @param {number} downMs @returns {LabFigures} */
const times = (upMs, downMs) => ({ [UP]: upMs / 1e3, [DOWN]: downMs / 1e3, [WHOLE]: (upMs + downMs) / 1e3 })

/** @param {number} hosts @returns {Promise<LabFigures>} */
export async function runMininet(hosts) {
  const began = Date.now()
  const upAt = Number(execFileSync('unshare', ['--net', '/usr/bin/python3', '-c', MININET, `${hosts}`]))
  return times(upAt - began, Date.now() - upAt)
}

/** @param {string[]} names @returns {[from: string, to: string][]} pairs from all parts of the lab */
function samplePairs(names) {
  const count = Math.min(TCP_PAIRS, names.length)
  const places = Array.from({ length: count }, (_, i) => Math.floor(((i + 0.5) * names.length) / count))
  return places.map(at => [`${names[at]}`, `${names.at(-1 - at)}`])
}

/** The first members of several segments are routers, and meet on a further segment. @param {string[][]} segments */
function linksOf(segments) {
  const core = { segment: 'core', members: segments.map(([router]) => router) }
  const lans = segments.map((members, i) => ({ segment: `lan${i + 1}`, members }))
  return segments.length > 1 ? [...lans, core] : lans
}

/** @param {string} pid @param {string} file @returns {string} '' if the process has ended */
function readProc(pid, file) {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'latin1')
  } catch {
    return ''
  }
}

/** Guards and waiting shells inherit the lab's mark, so they count too. @param {string} lab @param {number} nodes */
function memoryOf(lab, nodes) {
  const pids = readdirSync('/proc').filter(
    pid => /^\d+$/.test(pid) && readProc(pid, 'environ').includes(`PUTNEXT_LAB=putnext:${lab}:`),
  )
  const kiB = pids.map(pid => Number(/^Pss: +(\d+)/m.exec(readProc(pid, 'smaps_rollup'))?.[1] ?? 0))
  return { [MEMORY]: kiB.reduce((sum, one) => sum + one, 0) / 1_024 / nodes, processes: pids.length }
}

/**
 * @param {import('../../project/build/installed.mjs').Installed} putnext
 * @param {LabShape} shape with `shareModules`, each node has an empty module of each kind
 * @param {number} size nodes on each segment @returns {Promise<LabFigures>}
 */
export async function runLab({ root, main, node, env }, { kind, segments = 1, ...keys }, size) {
  const name = `time-${process.pid}`
  const names = Array.from({ length: segments * size }, (_, i) => `n${i + 1}`)
  const pairs = kind === 'stack' ? samplePairs(names) : []
  const { EMPTY_KINDS, writeEmptyModules } = await loadBench()
  const empty = writeEmptyModules(join(root, '../..'), keys.shareModules ? EMPTY_KINDS : [])
  const { modules, autopush } = empty.node
  const each = { kind, autopush, ...empty.link }
  const nodes = Object.fromEntries([
    ...names.map(one => [one, each]),
    ...pairs.map(([, to]) => [to, { ...each, services: { echo: true } }]),
  ])
  const links = linksOf(Array.from({ length: segments }, (_, i) => names.slice(i * size, (i + 1) * size)))
  const file = join(root, '../../lab.yaml')
  writeFileSync(file, JSON.stringify({ version: 1, name, ...keys, modules, nodes, links }))
  /** @param {string[]} words @param {string} input */
  const run = (words, input = '') => String(execFileSync(node, [main, '--quiet', ...words], { env, input }))
  /** @param {string[]} words */
  const time = (...words) => {
    const began = Date.now()
    run(['lab', ...words])
    return Date.now() - began
  }
  const upMs = time('up', file)
  let [memory, downMs] = [{}, 0]
  try {
    for (const [from, to] of pairs)
      if (run(['nc', '-w', '30s', `${name}/${from}`, to, '7'], ECHOED) !== ECHOED)
        throw new Error(`${to} did not echo the data of ${from}`)
    if (kind === 'stack') memory = await delay(STARTED_MS).then(() => memoryOf(name, names.length))
  } finally {
    downMs = time('down', name)
  }
  return { ...times(upMs, downMs), ...memory }
}
