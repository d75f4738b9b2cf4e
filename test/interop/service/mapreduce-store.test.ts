/** `putnext mapreduce` while the member dies that leads the cluster's store: the job goes on, and so does the command. */
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { until } from '../../support/until.ts'
import { MAIN, readerEnvironment } from '../guide/shell.ts'

const reason = missing('shim', 'namespaces', 'tun', 'ip') || (existsSync(MAIN) ? '' : 'dist is not built')

const LAB = `version: 1
name: trio
mode: netns
x-worker: &worker
  services:
    store: { directory: data, replicated: true }
    member: { cluster: shop, store: [n1, n2, n3] }
    mapreduce: true
nodes: { n1: *worker, n2: *worker, n3: *worker }
links: [{ segment: lan, members: [n1, n2, n3] }]
`

describe.skipIf(reason !== '')(titleWithSkipReason('a job whose store loses its leader', reason), () => {
  const directory = mkdtempSync(join(tmpdir(), 'putnext-trio-'))
  const env = readerEnvironment(directory)
  const file = (name: string): string => join(directory, name)
  const putnext = (...words: readonly string[]): string =>
    execFileSync(process.execPath, [MAIN, ...words], { env, encoding: 'utf8' })

  beforeAll(() => {
    writeFileSync(file('trio.yaml'), LAB)
    putnext('lab', 'up', file('trio.yaml'))
    putnext('cluster', 'found', 'n1', 'n2', 'n3')
  })
  afterAll(() => {
    spawnSync(process.execPath, [MAIN, 'lab', 'down', 'trio'], { env, stdio: 'ignore' })
    rmSync(directory, { recursive: true, force: true })
  })

  it('the command ends with the result, and other commands ask who is left', async () => {
    writeFileSync(file('input'), 'a\nb\na\n')
    // It says that it runs, and waits until it may end.
    const map = `sh -c 'touch ${file('runs')}; while [ ! -e ${file('go')} ]; do sleep 0.1; done; cat'`
    const words = ['mapreduce', 'n3', '--map', map, '--input', file('input'), '--output', file('out')]
    const job = spawn(process.execPath, [MAIN, ...words], { env, stdio: ['ignore', 'ignore', 'pipe'] })
    const ended = once(job, 'exit')
    let said = ''
    job.stderr.on('data', data => (said += String(data)))
    await until(() => existsSync(file('runs')), 'the task')
    const [id] = /[\da-f]{12}/.exec(putnext('job', 'list', 'n2'))!
    const waiter = spawn(process.execPath, [MAIN, 'job', 'wait', 'n2', id], { env })
    const waiting = once(waiter, 'close')
    waiter.stderr.on('data', data => (said += String(data)))
    putnext('lab', 'fault', 'kill', 'n1')
    expect(putnext('cluster', 'status', 'n2')).toMatch(/^n3 /m)
    writeFileSync(file('go'), '')
    expect(await ended, said).toEqual([0, null])
    expect(await waiting, said).toEqual([0, null])
    expect(readFileSync(file('out/part-00000'), 'utf8')).toBe('a\t\na\t\nb\t\n')
  })
})
