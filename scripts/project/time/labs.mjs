// The measurements of scripts/time-labs. Each time includes the start or the exit of its interpreter.

import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { buildCommit } from '../build/built-commit.mjs'
import { LAST_RELEASE } from '../figures/releases.mjs'

/** @typedef {{ up: number, down: number }} LabTimes in ms */

const [kinds = '', nodes = '', rounds = ''] = process.argv.slice(2)
/** Pause after each run, in ms: the kernel destroys namespaces in the background. */
const SETTLE_MS = 2_000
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
const folder = mkdtempSync(join(tmpdir(), 'time-labs-'))
// Reading these certificates would slow the start of each node.
const { NODE_EXTRA_CA_CERTS: _, ...env } = process.env

/** @returns {LabTimes} */
function mininet() {
  const began = Date.now()
  const upAt = Number(execFileSync('unshare', ['--net', '/usr/bin/python3', '-c', MININET, nodes]))
  return { up: upAt - began, down: Date.now() - upAt }
}

/** @param {string} root of a built checkout @param {string} kind of the nodes @returns {() => LabTimes} */
const putnext = (root, kind) => () => {
  const name = `time-${process.pid}`
  const members = Array.from({ length: Number(nodes) }, (_, i) => `n${i + 1}`)
  const all = Object.fromEntries(members.map(member => [member, { kind }]))
  const file = join(folder, 'lab.yaml')
  writeFileSync(file, JSON.stringify({ version: 1, name, nodes: all, links: [{ segment: 'lan', members }] }))
  /** @param {string[]} words */
  const time = (...words) => {
    const began = Date.now()
    execFileSync(process.execPath, [join(root, 'dist/cli/main.js'), '--quiet', 'lab', ...words], { env })
    return Date.now() - began
  }
  return { up: time('up', file), down: time('down', name) }
}

/** @param {number[]} times in ms */
function spread(times) {
  const seconds = times.sort((a, b) => a - b).map(ms => (ms / 1_000).toFixed(2))
  return `${seconds[seconds.length >> 1]} s (${seconds[0]} to ${seconds.at(-1)})`
}

/** @param {string} title @param {Record<string, () => LabTimes>} rivals */
async function compare(title, rivals) {
  console.log(`${nodes} ${title} on a segment, median of ${rounds}`)
  const arms = Object.entries(rivals).map(([name, run]) => ({
    name,
    run,
    times: /** @type {LabTimes[]} */ ([]),
  }))
  for (let round = 0; round < Number(rounds); round++)
    for (const { run, times } of round % 2 === 0 ? arms : arms.toReversed()) {
      times.push(run())
      await delay(SETTLE_MS)
    }
  for (const { name, times } of arms)
    console.log(
      `  ${name.padEnd(8)} up ${spread(times.map(({ up }) => up))}, down ${spread(times.map(({ down }) => down))}`,
    )
}

try {
  if (kinds.includes('hosts'))
    await compare('kernel hosts', { Putnext: putnext('.', 'linux'), Mininet: mininet })
  if (kinds.includes('stacks')) {
    const released = putnext(buildCommit(LAST_RELEASE.commit), 'stack')
    await compare('stacks', { Putnext: putnext('.', 'stack'), [LAST_RELEASE.version]: released })
  }
} finally {
  rmSync(folder, { recursive: true })
}
