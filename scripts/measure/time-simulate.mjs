#!/usr/bin/env node
// Times putnext/simulate: HTTP requests one after the other, and an idle hour of socket.io.
import { fileURLToPath } from 'node:url'
import { median } from '../../dist/bench/documents.js'
import { enterInstalled } from '../project/build/installed.mjs'

if (process.argv.length > 2) {
  console.log(`usage: scripts/measure/time-simulate.mjs

Simulates 3,000 HTTP requests, and an idle hour of socket.io, on a link with 10 ms of delay. Prints the median real
time and processor time of five runs, with the start and end of the hosts. Needs a build.`)
  process.exit(['--help', '-h'].includes(process.argv[2] ?? '') ? 0 : 2)
}

/** @type {typeof import('../../src/entry/simulate.ts')} */
const { simulate } = await import(`${await enterInstalled()}/dist/simulate/entry.mjs`)
const PROGRAM = fileURLToPath(new URL('lib/timed-host.cjs', import.meta.url))
const CASES = [
  { name: 'requests', title: '3,000 HTTP requests, one after the other', idleMs: 0 },
  { name: 'idle', title: 'an idle hour of socket.io', idleMs: 3_600_000 },
]

console.log('| simulated | real time, ms | CPU time, ms |\n| --- | ---: | ---: |')
for (const { name, title, idleMs } of CASES) {
  const real = []
  const processor = []
  for (let run = 0; run < 5; run++) {
    const began = performance.now()
    const before = process.cpuUsage()
    await simulate({ link: { delay: '10ms' } }, async sim => {
      for (const role of ['server', 'client'])
        await (await sim.host(role, PROGRAM)).run(program => program[name][role]())
      await sim.sleep(idleMs)
    })
    const { user, system } = process.cpuUsage(before)
    real.push(performance.now() - began)
    processor.push((user + system) / 1_000)
  }
  console.log(`| ${title} | ${median(real).toFixed(0)} | ${median(processor).toFixed(0)} |`)
}
