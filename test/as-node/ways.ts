/** Runs probes in a process of their own, on the kernel's sockets or on ours. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { freePort } from '../support/free-port.ts'
import { MAIN } from '../support/kept-process.ts'
import type { Way } from './probe.ts'

export interface ProbeReport {
  readonly title: string
  readonly outcome: { value?: unknown; threw?: string; detail?: string; hung?: true }
  /** Calls that opened a TCP or UDP socket of the kernel. */
  readonly kernelCalls: readonly string[]
}

const program = (name: string): string => fileURLToPath(new URL(`ways/${name}`, import.meta.url))

/** @returns the report of each probe, by its title */
export async function runProbes(way: Way | 'kernel', titles: string[]): Promise<Map<string, ProbeReport>> {
  const directory = mkdtempSync(join(tmpdir(), 'putnext-probes-'))
  const cleanups = [() => rmSync(directory, { recursive: true })]
  try {
    const [job, output] = [join(directory, 'job.json'), join(directory, 'reports')]
    const args = await prepare(way, directory, cleanups)
    const env = {
      ...environment(directory),
      NODE_OPTIONS: `--no-deprecation --require=${JSON.stringify(program('kernel-calls.cjs'))}`,
      PROBE_WAY: way,
      PROBE_JOB: job,
      PROBE_FIFO: makeFifo(join(directory, 'fifo')),
      PROBE_CLOSED_PORT: String(await freePort()),
    }
    const reports = new Map<string, ProbeReport>()
    while (reports.size < titles.length) {
      writeFileSync(job, JSON.stringify({ titles: titles.slice(reports.size), output }))
      writeFileSync(output, '')
      const child = spawn(process.execPath, args, { env, stdio: ['ignore', 'ignore', 'pipe'] })
      const [detail] = await Promise.all([child.stderr.toArray(), once(child, 'close')])
      const lines = readFileSync(output, 'utf8').split('\n').slice(0, -1)
      for (const report of lines.map(line => JSON.parse(line))) reports.set(report.title, report)
      // The probe after the last report ended the process. The others get a new one.
      const title = titles[reports.size]
      const outcome = { threw: 'the process ended', detail: detail.join('') }
      if (lines.length === 0 && reports.size === 0) throw new Error(`${way} ran no probe: ${outcome.detail}`)
      if (title !== undefined) reports.set(title, { title, outcome, kernelCalls: [] })
    }
    return reports
  } finally {
    for (const cleanup of cleanups.reverse()) await cleanup()
  }
}

function makeFifo(path: string): string {
  execFileSync('mkfifo', [path])
  return path
}

/** Leaves out the proxies and options of the machine that runs the test, but keeps the run's cache of bytecode. */
function environment(directory: string): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(
    ([name]) => !/^NODE_(?!COMPILE_CACHE$)|^PUTNEXT_|_proxy$/i.test(name),
  )
  return { ...Object.fromEntries(kept), TMPDIR: directory }
}

/** @returns the arguments for `node` */
async function prepare(
  way: Way | 'kernel',
  directory: string,
  cleanups: (() => unknown)[],
): Promise<string[]> {
  const unchanged = program('unchanged.mjs')
  const nodeWith = (keys: object): string[] => {
    const file = join(directory, 'node.json')
    writeFileSync(file, JSON.stringify({ version: 1, name: 'probes', links: [], ...keys }))
    return [MAIN, 'node', 'run', file]
  }
  switch (way) {
    case 'kernel':
      return [unchanged]
    case 'putnext/net':
      return [program('library.mjs')]
    case 'simulate':
      return [program('simulated.mjs')]
    case 'services.app':
      return nodeWith({ control: false, services: { app: unchanged } })
    case 'putnext run': {
      const control = join(directory, 'probes.sock')
      const args = [...nodeWith({ control, ipc: join(directory, 'probes.ipc') }), '--ready-fd', '3']
      const env = environment(directory)
      const node = spawn(process.execPath, args, { env, stdio: ['ignore', 'ignore', 'pipe', 'pipe'] })
      const closed = once(node, 'close')
      cleanups.push(() => (node.kill() ? closed : null))
      await ready(node, closed)
      return [MAIN, 'run', control, '--', process.execPath, unchanged]
    }
  }
}

async function ready(node: ChildProcess, closed: Promise<unknown>): Promise<void> {
  const log = node.stderr!.toArray()
  const isReady = await Promise.race([
    once(node.stdio[3]!, 'data').then(() => true),
    closed.then(() => false),
  ])
  if (!isReady) throw new Error(`the node did not start: ${(await log).join('')}`)
}
