/** `putnext kv watch` on one of three nodes, while others and then this one are cut off: it tells each change once, or that it cannot. */
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { outputInProcess } from '../../support/cli/in-process.ts'
import { until } from '../../support/until.ts'
import { MAIN, readerEnvironment } from '../guide/shell.ts'

const reason = missing('shim', 'namespaces', 'tun', 'ip') || (existsSync(MAIN) ? '' : 'dist is not built')

const LAB = `version: 1
name: kvwatch
mode: netns
defaults: { node: { services: { store: { directory: data, replicated: true }, member: { cluster: shop } } } }
nodes: { n1, n2, n3 }
links: [n1 -- n2, n2 -- n3, n3 -- n1]
`

describe.skipIf(reason !== '')(titleWithSkipReason('a watch of three nodes', reason), () => {
  const directory = mkdtempSync(join(tmpdir(), 'putnext-watch-'))
  const env = readerEnvironment(directory)
  let watch: ChildProcess | null = null
  let said = ''
  const putnext = (...words: readonly string[]): string =>
    execFileSync(process.execPath, [MAIN, ...words], { env, encoding: 'utf8' })
  const ask = (...words: string[]): Promise<string> => outputInProcess(env, ...words)
  const seen = (): string[] => Array.from(said.matchAll(/k\d+(?= = )/g), ([key]) => key)

  beforeAll(() => {
    writeFileSync(join(directory, 'watch.yaml'), LAB)
    putnext('lab', 'up', join(directory, 'watch.yaml'))
    // By address, as from another machine.
    putnext('cluster', 'found', 'n1', '10.77.2.2', 'n3')
    putnext('cluster', 'transfer', 'n1', 'n2')
  })
  afterAll(() => {
    watch?.kill('SIGKILL')
    spawnSync(process.execPath, [MAIN, 'lab', 'down', 'kvwatch'], { env, stdio: 'ignore' })
    rmSync(directory, { recursive: true, force: true })
  })

  it('the leader is cut off, and the next one dies: nothing is missed, and nothing told twice', async () => {
    watch = spawn(process.execPath, [MAIN, 'kv', 'watch', 'n1', 'k', '--since', '1'], { env })
    for (const from of [watch.stdout!, watch.stderr!])
      from.on('data', chunk => {
        said += String(chunk)
      })
    await ask('kv', 'put', 'n1', 'k1', 'x')
    await until(() => seen().length === 1, 'the first change')
    putnext('lab', 'fault', 'partition', 'n2')
    await ask('kv', 'put', 'n1', 'k2', 'x')
    await until(() => seen().length === 2, 'a change while the leader is cut off')
    putnext('lab', 'fault', 'heal')
    await ask('cluster', 'transfer', 'n1', 'n3')
    await ask('kv', 'put', 'n1', 'k3', 'x')
    await until(() => seen().length === 3, 'a change by the next leader')
    putnext('lab', 'fault', 'kill', 'n3')
    await ask('kv', 'put', 'n1', 'k4', 'x')
    await until(() => seen().length === 4, 'a change after the death of a leader')
    expect(seen()).toEqual(['k1', 'k2', 'k3', 'k4'])
  })

  it('who shares work: every node tells, whoever leads the store, and a watch goes on', async () => {
    putnext('lab', 'fault', 'start', 'n3')
    const told = () => Promise.all(['n1', 'n2', 'n3'].map(name => ask('cluster', 'status', name)))
    await until(async () => (await told()).every(text => /^n3 /m.test(text)), 'three members')
    const shared = spawn(process.execPath, [MAIN, 'cluster', 'watch', 'n2'], { env })
    let heard = ''
    shared.stdout.on('data', data => {
      heard += String(data)
    })
    await until(() => heard !== '', 'the first view')
    for (const name of ['n1', 'n2', 'n1']) await ask('cluster', 'transfer', 'n1', name)
    putnext('lab', 'fault', 'kill', 'n3')
    await until(() => /silent/.test(heard), 'what a later leader knows')
    shared.kill('SIGINT')
    putnext('lab', 'fault', 'start', 'n3')
  })

  it('its own node is cut off: it says so, waits for a leader, and then tells what it has missed', async () => {
    const shared = spawn(process.execPath, [MAIN, 'cluster', 'watch', 'n1'], { env })
    let [heard, noted] = ['', '']
    shared.stdout.on('data', data => (heard += String(data)))
    shared.stderr.on('data', data => (noted += String(data)))
    try {
      await until(() => heard !== '', 'the first view')
      putnext('lab', 'fault', 'partition', 'n1')
      await until(() => /may be old: .*a majority/.test(said) && noted.includes('may be old'), 'the warnings')
      await ask('kv', 'put', 'n2', 'k5', 'x')
      putnext('lab', 'fault', 'heal')
      await until(() => seen().length === 5 && noted.includes('answers again'), 'the change, and the store')
      expect([seen().at(-1), watch!.exitCode, shared.exitCode]).toEqual(['k5', null, null])
    } finally {
      shared.kill('SIGKILL')
    }
  })
})
