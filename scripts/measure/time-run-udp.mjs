#!/usr/bin/env node
// The CPU time of a UDP echo under `putnext run`, as a ratio to the kernel's sockets, in interleaved rounds. Both ends
// are in one program, with 16 datagrams in flight on the loopback interface. The node's process is counted too.
// Needs a built clone: node scripts/measure/time-run-udp.mjs [ROUNDS]
import { execFile, spawn } from 'node:child_process'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { enterInstalled } from '../project/build/installed.mjs'

const SIZES = [64, 1_400]
const ECHOES = 50_000
const IN_FLIGHT = 16
/** The unit of the times in /proc. */
const TICK_US = 10_000
const HOST = '127.0.0.1'

function ownUs() {
  const { user, system } = process.cpuUsage()
  return user + system
}

/** Echoes twice, since the first time warms up the compiler, and prints the CPU time of the second. @param {number} bytes */
async function echo(bytes) {
  const [client, server, data] = [createSocket('udp4'), createSocket('udp4'), Buffer.alloc(bytes)]
  server.on('message', (message, from) => server.send(message, from.port, from.address))
  await once(server.bind(0, HOST), 'listening')
  const { port } = server.address()
  const run = () =>
    new Promise(resolve => {
      let got = 0
      client.removeAllListeners('message').on('message', () => {
        if (++got === ECHOES) resolve(null)
        else if (got + IN_FLIGHT <= ECHOES) client.send(data, port, HOST)
      })
      for (let sent = 0; sent < IN_FLIGHT; sent++) client.send(data, port, HOST)
    })
  await run()
  console.log('warm')
  const before = ownUs()
  await run()
  console.log(ownUs() - before)
  client.close()
  server.close()
}

/** @param {number | undefined} pid */
function processUs(pid) {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
  const [user, system] = stat
    .slice(stat.lastIndexOf(') ') + 2)
    .split(' ')
    .slice(11)
  return (Number(user) + Number(system)) * TICK_US
}

/** @param {string[]} launcher @param {number} bytes @param {number | undefined} node - its process @returns µs for each echo */
async function measure(launcher, bytes, node) {
  const words = [...launcher, import.meta.filename, 'echo', `${bytes}`]
  const running = promisify(execFile)(process.execPath, words, { timeout: 60_000 })
  let [warmUs, endUs] = [Number.NaN, Number.NaN]
  running.child.stdout
    ?.once('data', () => (warmUs = processUs(node)))
    .on('data', () => (endUs = processUs(node)))
  const programUs = Number((await running).stdout.split('\n')[1])
  return (programUs + endUs - warmUs) / ECHOES
}

/** @param {number[]} values */
function summary(values) {
  const sorted = values.toSorted((a, b) => a - b).map(value => value.toFixed(1))
  return `${sorted[sorted.length >> 1]} (${sorted[0]} to ${sorted.at(-1)})`
}

/** @param {number} rounds */
async function compare(rounds) {
  const cli = join(await enterInstalled(), 'dist/cli/main.js')
  const folder = mkdtempSync(join(tmpdir(), 'putnext-udp-'))
  const [file, control, path] = [join(folder, 'n1.json'), join(folder, 'control'), join(folder, 'ipc')]
  writeFileSync(file, JSON.stringify({ version: 1, name: 'n1', control, ipc: { path } }))
  const node = spawn(process.execPath, [cli, 'node', 'run', file], { stdio: 'ignore' })
  const exited = once(node, 'exit')
  try {
    for (let tries = 0; tries < 200 && !existsSync(control); tries++) await sleep(50)
    console.log(
      '| an echo of | on the kernel, µs | under `putnext run`, µs | ratio |\n| --- | ---: | ---: | ---: |',
    )
    for (const bytes of SIZES) {
      const pairs = []
      for (let round = 0; round < rounds; round++)
        pairs.push({
          kernel: await measure([], bytes, node.pid),
          run: await measure([cli, 'run', control, '--', process.execPath], bytes, node.pid),
        })
      const columns = [
        pairs.map(pair => pair.kernel),
        pairs.map(pair => pair.run),
        pairs.map(pair => pair.run / pair.kernel),
      ]
      console.log(`| ${bytes.toLocaleString('en')} bytes | ${columns.map(summary).join(' | ')} |`)
    }
  } finally {
    node.kill()
    await exited
    rmSync(folder, { recursive: true })
  }
}

if (process.argv[2] === 'echo') await echo(Number(process.argv[3]))
else await compare(Number(process.argv[2] ?? 3))
