import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, describe, expect, it } from 'vitest'
import { createNamespace, listNamespaces } from '../../../src/stack/host/namespace.ts'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import type { Shim } from '../../../src/stack/host/shim.ts'
import { shim as loaded, missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { pruneSites } from '../../../src/tools/bench/harness/site.ts'
import { runOf } from '../../../src/tools/bench/report/run.ts'
import { run } from '../../../src/tools/bench/udp/udp.ts'
import { installedRivals } from './installed-rivals.ts'

const COMPILED = fileURLToPath(new URL('../../../dist/bench/node-probe.js', import.meta.url))
const lacking = [
  missing('shim', 'namespaces', 'tun'),
  findProgram(['ping']) === null ? 'no ping' : '',
  findProgram(['cc', 'gcc', 'clang']) === null ? 'no C compiler' : '',
  existsSync(COMPILED) ? '' : 'dist is not built',
]
const reason = lacking.filter(text => text !== '').join(', ')

/** What this process made and did not remove. */
function leftovers(): string[] {
  const namespaces = listNamespaces().filter(name => name.startsWith(`putnext-bench-${process.pid}-`))
  const children = readFileSync(`/proc/self/task/${process.pid}/children`, 'utf8').trim().split(' ')
  const peers = children.filter(pid => /udp-load|tun-|cli\/main/.test(commandLine(pid)))
  const directories = readdirSync(tmpdir()).filter(name => name.startsWith(`putnext-bench-${process.pid}-`))
  return [...namespaces, ...directories, ...peers]
}

function commandLine(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8')
  } catch {
    return ''
  }
}

describe.skipIf(reason !== '')(titleWithSkipReason('bench udp in namespaces', reason), () => {
  afterEach(() => expect(leftovers()).toEqual([]))

  it('measures ceiling, node and kernel, counts no copy in user space, and loses no ping', async () => {
    const said: string[] = []
    const report = await run({
      rounds: 1,
      seconds: 0.1,
      pings: 100,
      modules: ['packet'],
      onProgress: text => said.push(text),
    })
    if (report.mode !== 'namespaces') throw new Error('not in namespaces')
    expect(report.candidates.map(({ name }) => name)).toEqual([
      'ceiling',
      'lingering',
      'node',
      'default',
      'packet',
      'kernel',
      ...installedRivals,
    ])
    for (const { windowPerSecond, pingpongP50Us, wrong } of report.candidates) {
      expect(windowPerSecond.median).toBeGreaterThan(0)
      expect(pingpongP50Us.median).toBeGreaterThan(1)
      expect(wrong).toBe(0)
    }
    const { window, pingpong } = report.counted
    for (const { copies, heap } of [...window, ...pingpong, ...report.steady]) {
      expect(copies.datagrams).toBeGreaterThan(0)
      expect(copies.userSpaceCalls).toBe(0)
      // Each is read from the device and written to it once.
      expect(copies.perDatagram.kernel.calls).toBeCloseTo(2, 1)
      expect(heap.packets).toBe(copies.datagrams)
    }
    expect(report.ratios.window.samples).toHaveLength(1)
    // The round trip's limit is against the C program that polls too, and the documents' table finds it by name.
    const { name, measured, limit } = report.requirements[1]!
    expect([measured, limit]).toEqual([report.lingeringRatios.pingpongP50.medianOfRatios, { atMost: 1.7 }])
    expect(runOf(report).ratios.find(one => one.name === name)?.against).toBe('lingering')
    expect(report.steady).toHaveLength(1)
    const pings = report.pings.map(({ address, lost }) => ({ address, lost }))
    expect(pings).toEqual([
      { address: '10.77.1.2', lost: 0 },
      { address: 'fd77:1::2', lost: 0 },
    ])
    expect(report.warnings).toContain('1 round decides nothing: take at least 5')
    // In a fresh clone, a line about compiling comes first.
    expect(said.find(line => line.startsWith('['))).toMatch(
      `[0/${report.candidates.length}] udp, round 1 of 1: `,
    )
  })

  it('leaves nothing when it is interrupted in the middle of a load', async () => {
    const controller = new AbortController()
    const reason = new DOMException('interrupted', 'AbortError')
    const running = run({
      modules: [],
      rounds: 1,
      // The node's first load lasts 3 s with this, and those of the arms before it are short.
      seconds: 0.4,
      signal: controller.signal,
      onProgress: text => {
        // In its first load: the node starts in less than a second.
        if (/Putnext node, (joining|without)/.test(text)) setTimeout(() => controller.abort(reason), 2_000)
      },
    })
    await expect(running).rejects.toBe(reason)
  })

  it('leaves nothing when the node does not start, and tells what it said', async () => {
    const running = run({ rounds: 1, seconds: 0.1, program: '/nowhere/putnext.js' })
    await expect(running).rejects.toMatchObject({
      code: 'ERR_HOST',
      message: expect.stringContaining('/nowhere/putnext.js'),
    })
  })

  it('removes the namespaces of a measurement that was killed, and no others', () => {
    const shim = loaded as Shim
    const dead = 'putnext-bench-999999999-node'
    const directory = join(tmpdir(), 'putnext-bench-999999999-aB3xYz')
    createNamespace(shim, dead)
    mkdirSync(directory)
    const living = mkdtempSync(join(tmpdir(), `putnext-bench-${process.pid}-`))
    const pruned = pruneSites(shim)
    const spared = existsSync(living)
    rmSync(living, { recursive: true })
    expect(pruned).toEqual(expect.arrayContaining([dead, directory]))
    expect(spared).toBe(true)
    expect(listNamespaces()).not.toContain(dead)
    expect(existsSync(directory)).toBe(false)
  })
})
