#!/usr/bin/env node
// Judges links in real time, and their verdict, from outside: scripts/measure/check-links.mjs --help.

import { execFileSync, spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { availableParallelism, tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'

const HELP = `usage: scripts/measure/check-links.mjs idle | busy | chain [ROUNDS] | packets OTHER

  idle, busy   20 runs from light to overloaded; "busy" adds four busy loops for each CPU. Fails if a run with loss, a
               rate over 10 % short, or a mean delay off by both 10 % and 1 ms has a clean verdict, or if more than one
               run within half of these bounds has a deviation. Takes a minute.
  chain        Linux's BBR and CUBIC over ten links of 100 Mbit/s, beside the same chain with tbf.
  packets      The most packets a second that a link of 20 ms carries without loss and less than 1 ms late on average,
               in turns with the built checkout OTHER.

Needs root, a build, a C compiler, and for "chain" iperf3, ping and tc.`

const ROOT = fileURLToPath(new URL('../..', import.meta.url))
const SECONDS = 2
const LOOPS_A_CPU = 4
/** Bytes that a rate counts besides a datagram's payload. */
const HEADER_BYTES = 42
/** Delay in ms, rate in Mbit/s or 0, datagrams a second, and their bytes. @type {[number, number, number, number][]} */
const RUNS = [
  [0.2, 0, 100, 64],
  [1, 0, 1e3, 64],
  [1, 0, 2e4, 64],
  [1, 0, 1e5, 64],
  [1, 0, 3e5, 64],
  [5, 0, 30, 64],
  [5, 0, 5e3, 1400],
  [5, 0, 6e4, 64],
  [5, 0, 1.5e5, 64],
  [20, 0, 100, 64],
  [20, 0, 5e4, 64],
  [20, 0, 1.2e5, 64],
  [20, 0, 2e5, 64],
  [20, 0, 5e5, 64],
  [100, 0, 1e4, 1400],
  [0, 100, 4e3, 1400],
  [10, 10, 2e3, 1400],
  [2, 100, 2e4, 1400],
  [1, 1000, 6e4, 1400],
  [1, 1000, 3e5, 200],
]

const folder = mkdtempSync(join(tmpdir(), 'putnext-links-'))
/** @type {(() => void)[]} */
const endings = [() => rmSync(folder, { recursive: true })]
process.on('exit', () => {
  for (const end of endings.toReversed()) end()
})
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1))

/** @param {string} command @param {string[]} args */
const output = (command, ...args) => execFileSync(command, args, { encoding: 'utf8', timeout: 60_000 })
/** @param {number[]} values */
const median = values => values.toSorted((a, b) => a - b)[values.length >> 1] ?? 0

/** Brings up a lab of kernel hosts. @param {string} root @param {{ endpoints: string[], impair?: object }[]} links */
function labOf(root, links, host = {}) {
  const name = `links${process.pid}x${endings.length}`
  const file = join(folder, `${name}.yaml`)
  const names = links.flatMap(({ endpoints }) => endpoints)
  const nodes = Object.fromEntries(names.map(node => [node, { kind: 'linux', ...host }]))
  /** @param {string[]} args */
  const putnext = (...args) => output(process.execPath, join(root, 'dist/cli/main.js'), 'lab', ...args)
  writeFileSync(file, JSON.stringify({ version: 1, name, nodes, links }))
  endings.push(() => putnext('down', name))
  putnext('up', file)
  const status = () => JSON.parse(putnext('status', name, '--json')).result.labs[0]
  const shown = status().nodes
  return {
    name,
    /** @param {string} node @returns {string} */
    address: node =>
      shown.find((/** @type {{ name: string }} */ one) => one.name === node).addresses[0].split('/')[0],
    /** @returns {import('../../src/stack/base/verdict.ts').Verdict} */
    verdict: () => status().verdict,
    /** @param {string} node @param {string[]} args */
    run: (node, ...args) => output('ip', 'netns', 'exec', `${name}-${node}`, ...args),
  }
}

/**
 * @param {ReturnType<typeof labOf>} lab @param {number} pair @param {number} perSecond @param {number} bytes
 * @returns {Record<'lost' | 'perSecond' | 'sentPerSecond' | 'meanUs' | 'medianUs' | 'p99Us', number>}
 */
function probe({ name, address }, pair, perSecond, bytes, seconds = SECONDS, warmup = 0) {
  const ends = [`/run/netns/${name}-a${pair}`, `/run/netns/${name}-b${pair}`, address(`b${pair}`)]
  const load = [`${perSecond}`, `${bytes}`, `--seconds=${seconds}`, `--warmup=${warmup}`]
  return JSON.parse(output(join(ROOT, 'build/peers-bin/one-way'), ...ends, ...load))
}

/** @param {(typeof RUNS)[number]} run @param {ReturnType<typeof probe>} got @returns {number} 1 at a bound */
function missOf([ms, mbit, , bytes], got) {
  const capacity = mbit === 0 ? Number.POSITIVE_INFINITY : (mbit * 1e6) / 8 / (bytes + HEADER_BYTES)
  // The queue of such a link explains its loss and delay.
  if (got.sentPerSecond > capacity) return (1 - got.perSecond / capacity) / 0.1
  const meantUs = 1_000 * ms + 1e6 / capacity
  const late = Math.abs(got.meanUs - meantUs) / Math.max(1_000, meantUs / 10)
  return got.lost > 0 ? Number.POSITIVE_INFINITY : late
}

/** @param {boolean} isBusy */
function checkVerdicts(isBusy) {
  const links = RUNS.map(([ms, mbit, perSecond, bytes], pair) => {
    // A link below its rate must not drop the bursts of a probe that has been held up.
    const limit = perSecond * 8 * bytes > mbit * 1e6 ? 100 : 100_000
    const impair = { delay: `${1_000 * ms}us`, ...(mbit > 0 && { rate: `${mbit}mbit`, limit }) }
    return { endpoints: [`a${pair}`, `b${pair}`], impair }
  })
  const lab = labOf(ROOT, links)
  const loops = Array.from({ length: isBusy ? LOOPS_A_CPU * availableParallelism() : 0 }, () =>
    spawn('timeout', ['300', 'sh', '-c', 'while :; do :; done'], { stdio: 'ignore', detached: true }),
  )
  for (const loop of loops) endings.push(() => loop.kill())
  const results = RUNS.map((run, pair) => probe(lab, pair, run[2], run[3]))
  for (const loop of loops) loop.kill()
  const { deviations, lateness } = lab.verdict()
  let [missed, needless] = [0, 0]
  console.log('| ms | Mbit/s | sent/s | lost | mean error µs | median | its own mean | miss | verdict | |')
  console.log(`|${' ---: |'.repeat(8)} --- | --- |`)
  for (const [pair, got] of results.entries()) {
    const run = /** @type {(typeof RUNS)[number]} */ (RUNS[pair])
    /** @param {{ place: string }} one */
    const isHere = ({ place }) => place.includes(` a${pair}:`)
    const kinds = deviations.filter(isHere).map(({ kind }) => kind)
    const miss = missOf(run, got)
    const wrong =
      miss > 1 && kinds.length === 0 ? 'MISSED' : miss <= 0.5 && kinds.length > 0 ? 'NEEDLESS' : ''
    missed += Number(wrong === 'MISSED')
    needless += Number(wrong === 'NEEDLESS')
    const errors = [got.meanUs, got.medianUs].map(us => us - 1_000 * run[0])
    const figures = [got.sentPerSecond, got.lost, ...errors, lateness.find(isHere)?.meanUs ?? 0].map(
      Math.round,
    )
    console.log(`| ${[run[0], run[1], ...figures, miss.toFixed(2), kinds.join(' '), wrong].join(' | ')} |`)
  }
  process.exitCode = Number(missed > 0 || needless > 1)
}

/** @param {number} rounds */
async function compareChains(rounds) {
  const pairs = Array.from({ length: 10 }, (_, at) => [`n${at}`, `n${at + 1}`])
  const ours = labOf(
    ROOT,
    pairs.map(endpoints => ({ endpoints, impair: { rate: '100mbit' } })),
  )
  const tbf = labOf(
    ROOT,
    pairs.map(endpoints => ({ endpoints })),
  )
  const shaper = 'root tbf rate 100mbit burst 32k limit 1514000'
  for (const node of new Set(pairs.flat()))
    tbf.run(
      node,
      'sh',
      '-c',
      `for d in $(ls /sys/class/net | grep ^eth); do tc qdisc add dev $d ${shaper}; done`,
    )
  for (const { name } of [ours, tbf]) {
    const server = spawn('ip', ['netns', 'exec', `${name}-n10`, 'iperf3', '-s'], { stdio: 'ignore' })
    server.unref()
    endings.push(() => server.kill())
  }
  await delay(500)
  console.log('| ten links of 100 Mbit/s | Putnext | tbf | ratio |\n| --- | ---: | ---: | ---: |')
  /** @param {string} title @param {(lab: typeof ours) => number} measure */
  const row = (title, measure) => {
    const all = Array.from({ length: rounds }, () => ({ a: measure(ours), b: measure(tbf) }))
    const cells = [all.map(({ a }) => a), all.map(({ b }) => b), all.map(({ a, b }) => a / b)]
    console.log(`| ${title} | ${cells.map(one => one.map(n => n.toFixed(2)).join(', ')).join(' | ')} |`)
  }
  for (const name of ['bbr', 'cubic'])
    row(`${name}, Mbit/s`, ({ run, address }) => {
      const { end } = JSON.parse(run('n0', 'iperf3', '-Jt3', '-C', name, '-c', address('n10')))
      return end.sum_received.bits_per_second / 1e6
    })
  for (const bytes of [56, 1472])
    row(
      `ping of ${bytes} bytes, ms; exactly ${((20 * 8 * (bytes + HEADER_BYTES)) / 1e5).toFixed(2)}`,
      lab => {
        const text = lab.run('n0', 'ping', '-nc30', '-i0.01', `-s${bytes}`, lab.address('n10'))
        return median([...text.matchAll(/time=([\d.]+)/g)].map(([, ms]) => Number(ms)))
      },
    )
  const { deviations } = ours.verdict()
  for (const { kind, place, count, unit, text } of deviations)
    console.log(`${kind}, ${place}: ${count} ${unit} ${text}`)
}

/** @param {string} other */
function comparePackets(other) {
  const links = [{ endpoints: ['a0', 'b0'], impair: { delay: '20ms' } }]
  const labs = [ROOT, other].map(root => ({ lab: labOf(root, links), most: 0, misses: 0 }))
  console.log('| sent/s | this: lost, mean error µs | other: lost, mean error µs |\n| ---: | --- | --- |')
  for (const { lab } of labs) probe(lab, 0, 5e4, 64)
  for (let perSecond = 8e4; perSecond < 2e6 && labs.some(({ misses }) => misses < 2); perSecond *= 1.2) {
    const turns = Array.from({ length: 3 }, () => labs.map(({ lab }) => probe(lab, 0, perSecond, 64, 0.7)))
    const cells = labs.map((one, at) => {
      const all = turns.flatMap(turn => turn[at] ?? [])
      const [lost, us] = [median(all.map(got => got.lost)), median(all.map(got => got.meanUs)) - 20_000]
      if (lost === 0 && us < 1_000) one.most = median(all.map(got => got.sentPerSecond))
      if (lost > 0 || us >= 1_000 || one.most < 0.9 * perSecond) one.misses++
      return `${lost}, ${Math.round(us)}`
    })
    console.log(`| ${Math.round(perSecond)} | ${cells.join(' | ')} |`)
  }
  console.log(
    `\nAccurate up to ${labs.map(({ most }) => Math.round(most)).join(' against ')} packets a second.`,
  )
}

const [kind = '', argument] = process.argv.slice(2)
if (['idle', 'busy', 'packets'].includes(kind)) output(join(ROOT, 'scripts/build-peers'))
if (kind === 'idle' || kind === 'busy') checkVerdicts(kind === 'busy')
else if (kind === 'chain') await compareChains(Number(argument ?? 3))
else if (kind === 'packets' && argument !== undefined) comparePackets(argument)
else {
  console.log(HELP)
  process.exitCode = ['--help', '-h'].includes(kind) ? 0 : 2
}
