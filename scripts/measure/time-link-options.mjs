#!/usr/bin/env node
// The CPU time that a link's options cost bulk TCP, as ratios to the same transfer without them, in interleaved rounds.
// Needs iperf3, and a built clone: node scripts/measure/time-link-options.mjs [ROUNDS [VARIANT,VARIANT...]]
import { copyFileSync, readdirSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { basename, join } from 'node:path'
import { median } from '../../dist/bench/documents.js'
import { enterInstalled } from '../project/build/installed.mjs'

/**
 * @typedef {import('putnext/lab').StartedLab} Lab
 * @typedef {object} Variant
 * @property {any} file - a lab in which the host `a` runs the client
 * @property {(lab: Lab) => Promise<string>} prepare - returns the server's address
 * @property {string} [baseline]
 * @property {string[]} [flags] - for iperf3
 * @property {number} [warmUps] - transfers before the one that counts; 1 by default
 */

const project = join(await enterInstalled(), '../..')
/** @type {typeof import('putnext/lab')} */
const { startLab } = await import(createRequire(`${project}/`).resolve('putnext/lab'))

/** A user's file must import the installed package. @param {string} path - relative to this script */
function inProject(path) {
  const copy = join(project, basename(path))
  copyFileSync(new URL(path, import.meta.url), copy)
  return copy
}

const LINUX = { kind: 'linux' }
const SERVER = { services: ['iperf'] }
/** The unit of the times in /proc. */
const TICK_MS = 10
const SPLIT = inProject('lib/split-module.mjs')
const VXLAN = inProject('../../docs/examples/modules/vxlan.ts')

/** @param {Lab} lab */
async function serve(lab) {
  await (await lab.spawn('b', ['iperf3', '-s'])).waitForPort(5201)
  return lab.address('b')
}

/** @param {object} link @param {string} [baseline] @returns {Variant} */
const betweenHosts = (link, baseline) => ({
  file: { nodes: { a: LINUX, b: LINUX }, links: [{ endpoints: ['a', 'b'], ...link }] },
  prepare: serve,
  ...(baseline && { baseline }),
})

/** @param {Lab} lab */
async function serveInKernelVxlan(lab) {
  for (const [node, peer, own] of /** @type {const} */ ([
    ['a', 'b', '10.42.0.1'],
    ['b', 'a', '10.42.0.2'],
  ])) {
    const add = `ip link add vx type vxlan id 42 remote ${lab.address(peer)} dstport 4789`
    await lab.exec(node, ['sh', '-c', `${add} && ip addr add ${own}/24 dev vx && ip link set vx up`])
  }
  await serve(lab)
  return '10.42.0.2'
}

/** @param {string} remote */
const vxlanTo = remote => ({ driver: { [VXLAN]: { vni: 42, remote } } })
const OVERLAY = {
  name: 'overlay',
  endpoints: ['n1:vx0', 'n2:vx0'],
  at: { n1: vxlanTo('10.76.0.2'), n2: vxlanTo('10.76.0.1') },
}
const FROM_STACK = { file: { nodes: { a: LINUX, b: SERVER }, links: ['a -- b'] }, flags: ['-R'] }

/** @type {Record<string, Variant>} */
const VARIANTS = {
  veth: betweenHosts({}),
  'loss-0.01': betweenHosts({ impair: { loss: '0.01%' } }, 'veth'),
  'loss-1': betweenHosts({ impair: { loss: '1%' } }, 'veth'),
  jitter: betweenHosts({ impair: { delay: '1ms', jitter: '100us' } }, 'veth'),
  droptail: betweenHosts({ impair: { rate: '1gbit' } }),
  fq_codel: betweenHosts({ impair: { rate: '1gbit', queue: 'fq_codel' } }, 'droptail'),
  'no-module': { ...FROM_STACK, prepare: async lab => lab.address('b') },
  split: {
    ...FROM_STACK,
    baseline: 'no-module',
    async prepare(lab) {
      await lab.push('b', SPLIT)
      return lab.address('b')
    },
  },
  'kernel-vxlan': { ...betweenHosts({}), prepare: serveInKernelVxlan },
  vxlan: {
    file: {
      ethernet: true,
      nodes: { n1: {}, n2: SERVER, a: LINUX },
      links: ['n1 -- n2', OVERLAY, 'a -- n1'],
    },
    baseline: 'kernel-vxlan',
    // Two processes compile the whole path, which takes longer than one transfer.
    warmUps: 4,
    // The address of n2 in the overlay.
    prepare: async () => '10.76.0.6',
  },
}

/** @type {Record<string, string>} */
const TITLES = {
  veth: 'a bare veth',
  'loss-0.01': '`loss: 0.01%`',
  'loss-1': '`loss: 1%`',
  jitter: '`delay: 1ms, jitter: 100us`',
  droptail: '`rate: 1gbit`',
  fq_codel: '`rate: 1gbit, queue: fq_codel`',
  'no-module': 'a stack that sends',
  split: 'the same through a module with `split: true`',
  'kernel-vxlan': "Linux's VXLAN",
  vxlan: 'the example vxlan.ts, with one hop more',
}

/** The CPU time of this process and of all its descendants, running or ended. */
function treeMs() {
  /** @type {Map<number, { parent: number, ticks: number }>} */
  const all = new Map()
  for (const pid of readdirSync('/proc').filter(name => /^\d+$/.test(name))) {
    try {
      const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
      const fields = stat.slice(stat.lastIndexOf(') ') + 2).split(' ')
      const ticks = fields.slice(11, 15).reduce((sum, field) => sum + Number(field), 0)
      all.set(Number(pid), { parent: Number(fields[1]), ticks })
    } catch {
      // The process has ended.
    }
  }
  /** @param {number | undefined} pid @returns {boolean} */
  const isOurs = pid => pid !== undefined && (pid === process.pid || isOurs(all.get(pid)?.parent))
  return TICK_MS * [...all].reduce((sum, [pid, { ticks }]) => sum + (isOurs(pid) ? ticks : 0), 0)
}

/** @param {Variant} variant */
async function measure({ file, prepare, flags = [], warmUps = 1 }) {
  const lab = await startLab(file)
  try {
    const client = ['iperf3', '--json', '-t', '1', ...flags, '-c', await prepare(lab)]
    for (let i = 0; i < warmUps; i++) await lab.exec('a', client)
    const beforeMs = treeMs()
    const { bytes, bits_per_second } = JSON.parse((await lab.exec('a', client)).stdout).end.sum_received
    return { msPerGB: (treeMs() - beforeMs) / (bytes / 1e9), gbits: bits_per_second / 1e9 }
  } finally {
    await lab.close()
  }
}

const rounds = Number(process.argv[2] ?? 3)
const wanted = process.argv[3]?.split(',') ?? Object.keys(VARIANTS)
const unknown = wanted.find(name => !(name in VARIANTS))
if (unknown !== undefined) throw new Error(`"${unknown}" is not one of ${Object.keys(VARIANTS).join(', ')}`)

const rows = Object.entries(VARIANTS)
  .filter(([name]) => wanted.some(other => other === name || VARIANTS[other]?.baseline === name))
  .map(([name, variant]) => ({ name, variant, costs: Array(rounds).fill(0), rates: Array(rounds).fill(0) }))
for (let round = 0; round < rounds; round++)
  for (const { variant, costs, rates } of rows) {
    const { msPerGB, gbits } = await measure(variant)
    costs[round] = msPerGB
    rates[round] = gbits
  }

console.log('| one TCP connection | Gbit/s | CPU time, ms per GB | ratio to the bold row above |')
console.log('| --- | ---: | ---: | ---: |')
for (const { name, variant, costs, rates } of rows) {
  const figures = `${median(rates).toPrecision(2)} | ${median(costs).toFixed(0)}`
  const baseline = rows.find(row => row.name === variant.baseline)
  if (baseline === undefined) console.log(`| **${TITLES[name]}** | ${figures} | |`)
  else {
    const ratios = costs.map((cost, round) => cost / baseline.costs[round])
    const range = [Math.min(...ratios), Math.max(...ratios)].map(ratio => ratio.toFixed(1)).join('–')
    console.log(`| ${TITLES[name]} | ${figures} | ${median(ratios).toFixed(1)} (${range}) |`)
  }
}
