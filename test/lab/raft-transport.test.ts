/** The lab raft.yaml in namespaces, with the kernel's view of its links, and in one process. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { eventually, untilPasses } from '../support/eventually.ts'
import { until } from '../support/until.ts'
import { run, temporaryState } from './host-state.ts'

const CLI = resolve('dist/cli/main.js')
const reason =
  missing('shim', 'namespaces', 'tun', 'ip') ||
  (findProgram(['tcpdump']) === null ? 'there is no tcpdump' : '')

/** Writes the example with a service that commits, and further keys. */
function prepare(keys: string) {
  const state = temporaryState()
  const file = join(state.path, 'raft.yaml')
  const text = readFileSync('docs/examples/labs/raft.yaml', 'utf8')
    .replace('../modules', resolve('docs/examples/modules'))
    .replace('witness:', `own: { commit: { module: ${resolve('test/lab/commit-service.ts')} } }, witness:`)
  writeFileSync(file, text + keys)
  const command = [`PUTNEXT_STATE_DIR=${state.path}/state`, process.execPath, CLI]
  const putnext = (line: string): string => {
    const { code, text } = run('env', [...command, ...line.split(' ')])
    expect(code, text).toBe(0)
    return text
  }
  onTestFinished(() => {
    run('env', [...command, 'lab', 'down', 'raft'])
    state.remove()
  })
  const tried = (line: string): string => run('env', [...command, ...line.split(' ')]).text
  return { folder: state.path, file, command, putnext, tried }
}

/** Starts a program, and waits until it has printed some words. */
async function begin(program: string, args: string[], words: string) {
  const child = spawn(program, args)
  onTestFinished(() => void child.kill())
  let said = ''
  child.stderr.on('data', chunk => (said += chunk))
  await until(() => said.includes(words) || child.exitCode !== null)
  expect(said).toContain(words)
  return child
}

async function story({ putnext, tried }: ReturnType<typeof prepare>): Promise<void> {
  putnext('cluster found raft/n1 raft/n2')
  putnext('cluster witness raft/n1 raft/n3')
  expect(putnext('node status raft/n3')).toMatch(/witness 7382\/sr(\+udp)?, store 7379\/sr\b/)
  expect(putnext('lease run raft/n2 printer --ttl 60s -q -- echo held')).toBe('held\n')
  await eventually(() => tried('kv get raft/n3 order')).toBe('paid\n')
  const leader = await untilPasses(() => /^(n\d).*leads/m.exec(tried('cluster members raft/n1'))![1])
  const other = leader === 'n1' ? 'n2' : 'n1'
  putnext(`lab fault kill raft/${leader}`)
  await eventually(() => tried(`cluster members raft/${other}`)).toMatch(new RegExp(`^${other}.*leads`, 'm'))
  expect(putnext(`kv get raft/${other} order`)).toBe('placed\n')
}

it.skipIf(reason !== '').each([false, true])(
  titleWithSkipReason('a lease, a commit and a failover put no TCP segment on the links; trust: %s', reason),
  async trust => {
    const lab = prepare(`trust: ${trust}\n`)
    lab.putnext(`lab up ${lab.file}`)
    const captures = ['n1', 'n2', 'n3'].map(async name => {
      const file = join(lab.folder, `${name}.pcapng`)
      const child = await begin('env', [...lab.command, 'capture', `raft/${name}`, '-w', file], 'capturing')
      // The capture of the leader ends when that is killed.
      return { file, child, closed: once(child, 'close') }
    })
    const running = await Promise.all(captures)
    await story(lab)
    for (const { file, child, closed } of running) {
      child.kill('SIGINT')
      await closed
      const read = (filter: string): string => run('tcpdump', ['-nr', file, '-c', '20', filter]).text
      expect([read('tcp'), read('ip proto 253').match(/ip-proto-253/g)?.length]).toEqual(['', 20])
    }
  },
)

it.skipIf(missing('shim') !== '')(
  titleWithSkipReason('they work in one process', missing('shim')),
  async () => {
    const lab = prepare('')
    const child = await begin('env', [...lab.command, 'lab', 'up', lab.file, '--mode', 'inproc'], 'is up')
    await story(lab)
    child.kill('SIGINT')
    expect(await once(child, 'close')).toEqual([0, null])
  },
)
