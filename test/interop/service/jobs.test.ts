/** Real programs on real nodes in namespaces: under faults, and with the mistakes that people make. */
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import {
  chmodSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { ROOT } from '../../project/tree.ts'
import { runInProcess } from '../../support/cli/in-process.ts'
import { HANG_MS, until } from '../../support/until.ts'
import { MAIN, readerEnvironment } from '../guide/shell.ts'

const LAB = `version: 1
name: jobfaults
mode: netns
defaults: { node: { services: { member: { cluster: c, store: keeper }, jobs: { directory: data, cpus: 1, memory: 1GB, filesBytes: 1MiB } } } }
nodes: { keeper: { ipc: true, services: { store: { directory: data } } }, n1, n2, n3 }
links: [{ segment: lan, members: [keeper, n1, n2, n3] }]
`
const NODES = ['n1', 'n2', 'n3']
const reason = missing('shim', 'namespaces', 'tun', 'ip') || (existsSync(MAIN) ? '' : 'dist is not built')

/** Somebody who is no member of the cluster, and asks one of its nodes. */
const STRANGER = `
import { attach } from 'putnext/ipc'
import { connectJobs } from 'putnext/jobs'
import { programPortPath } from 'putnext/node'
const node = await attach(programPortPath('jobfaults/keeper'))
await connectJobs(node, { address: process.env.MEMBER })
  .then(jobs => jobs.submit(['true']).finally(() => jobs.close()))
  .catch(error => console.log(error.code, error.message))
await node.close()
`

interface Said {
  readonly status: number | null
  readonly stdout: string
  readonly stderr: string
}

describe.skipIf(reason !== '')(titleWithSkipReason('jobs on real nodes', reason), () => {
  const directory = mkdtempSync(join(tmpdir(), 'putnext-jobs-'))
  const env = readerEnvironment(directory)
  const run = (...words: readonly string[]): Said =>
    spawnSync(process.execPath, [MAIN, ...words], {
      ...{ env, encoding: 'utf8', cwd: directory, timeout: HANG_MS, maxBuffer: 2 ** 26 },
    })
  const submit = (...words: readonly string[]): Said =>
    run('job', 'submit', 'jobfaults/n1', '--wait', ...words)
  const pause = (ms: number): Promise<void> => new Promise(resolve => setTimeout(resolve, ms))
  /** Runs `putnext job` in this process. Each of its commands also runs as a process in this file. */
  const job = async (...words: readonly string[]): Promise<Said> => {
    const { code, stdout, stderr } = await runInProcess(env, 'job', ...words)
    return { status: code, stdout, stderr }
  }
  const nodeOf = async (by: string, id: string): Promise<string | null> =>
    JSON.parse((await job('show', `jobfaults/${by}`, id, '--json')).stdout).result.tasks[0].node

  beforeAll(() => {
    writeFileSync(join(directory, 'lab.yaml'), LAB)
    expect(run('lab', 'up', 'lab.yaml')).toMatchObject({ status: 0 })
  })

  afterAll(() => {
    run('lab', 'down', 'jobfaults')
    rmSync(directory, { recursive: true, force: true })
  })

  it('exit codes, signals, and what cannot be run', async () => {
    writeFileSync(join(directory, 'plain.txt'), 'no program\n')
    expect(submit('--', 'sh', '-c', 'echo out >/dev/stdout; echo err >/dev/stderr && exit 7')).toMatchObject({
      status: 7,
      stdout: 'out\n',
    })
    expect(submit('--', 'sh', '-c', 'kill -9 $$')).toMatchObject({ status: 137 })
    expect(submit('--timeout', '300ms', '--', 'sleep', '60')).toMatchObject({ status: 124 })
    const missingProgram = submit('--retries', '5', '--', 'no-such-program')
    expect(missingProgram).toMatchObject({ status: 127 })
    expect(missingProgram.stderr).toContain('there is no program no-such-program')
    expect(submit('--file', 'plain.txt', '--', './plain.txt')).toMatchObject({ status: 126 })
    expect(submit('--file', 'plain.txt', '--', 'plain.txt').stderr).toContain('write ./plain.txt')
    const again = async (): Promise<string> =>
      (await job('submit', 'jobfaults/n2', '--key', 'mine', '--', 'true')).stdout
    expect(await again()).toBe(await again())
    // Another lab may have nodes of the same names.
    expect(submit('--on-stack', '--', 'sh', '-c', 'echo $PUTNEXT_PORT').stdout).toMatch(
      /\/jobfaults\/n[123]\.ipc\n$/,
    )
    // Here the kernel's packets pass the node, so the job keeps them. The address is that of keeper.
    const call = submit('--on-stack', '--', 'bash', '-c', ': >/dev/tcp/10.77.1.2/7379')
    expect(call).toMatchObject({ status: 0 })
  })

  it('a store is reached by its address, from a machine where no node is known', () => {
    const script = `export PUTNEXT_STATE_DIR=$PWD/none
        putnext lease run keeper:1,keeper:7379 far -q -- putnext kv put keeper:7379 far yes -q
        putnext kv get keeper:1 far`
    const { stderr } = run('lab', 'exec', 'jobfaults/n1', '--', 'sh', '-c', script)
    expect(stderr).toContain('no store is reached at keeper port 1')
    expect(run('kv', 'get', 'keeper:7379', 'far', '--node', 'jobfaults/n2').stdout).toBe('yes\n')
  })

  it('a job waits for memory that no node has, and is cancelled; one that runs has time to end by itself', async () => {
    const show = async (id: string): Promise<string> => (await job('show', 'jobfaults/n3', id)).stdout
    const begin = async (...words: readonly string[]): Promise<string> =>
      (await job('submit', 'jobfaults/n1', ...words)).stdout.trim()
    const untilBegun = (id: string): Promise<void> =>
      until(async () => (await job('logs', 'jobfaults/n2', id)).stdout.includes('begun'), 'the program')
    expect(submit('--memory', '900M', '--', 'echo', 'done')).toMatchObject({ status: 0, stdout: 'done\n' })
    expect(submit('--memory', 'much', '--', 'true').stderr).toContain('is not a size such as 8GiB or 512M')
    // 1GB is less than 1GiB.
    const large = await begin('--memory', '1GiB', '--', 'true')
    expect(run('job', 'show', 'jobfaults/n3', large).stdout).toContain(
      'waits: it needs 1 node with 1 CPU and 1024 MiB of memory',
    )
    const long = await begin(
      '--',
      'sh',
      '-c',
      'trap "echo tidy; exit 4" TERM; echo begun; while :; do sleep 0.1; done',
    )
    await untilBegun(long)
    expect(run('job', 'cancel', 'jobfaults/n2', large, long)).toMatchObject({ status: 0 })
    expect(await job('wait', 'jobfaults/n1', long)).toMatchObject({ status: 4 })
    expect((await job('logs', 'jobfaults/n1', long)).stdout).toBe('begun\ntidy\n')
    const polite = await begin(
      '--',
      'sh',
      '-c',
      'trap "exit 0" TERM; echo begun; while :; do sleep 0.1; done',
    )
    await untilBegun(polite)
    await job('cancel', 'jobfaults/n3', polite)
    expect(await job('wait', 'jobfaults/n1', polite)).toMatchObject({
      status: 1,
      stderr: `warning: job ${polite}: it was cancelled\n`,
    })
    expect((await job('cancel', 'jobfaults/n1', polite)).stderr).toBe(`job ${polite} had ended: cancelled\n`)
    expect([await show(large), await show(long)]).toEqual([
      expect.stringContaining(`job ${large}, cancelled`),
      expect.stringContaining(`job ${long}, cancelled`),
    ])
  })

  it('what a program printed before it was tried again is still there', async () => {
    const program = 'echo start $PUTNEXT_NUMBER; exit 3'
    const id = (
      await job('submit', 'jobfaults/n1', '--retries', '7', '--', 'sh', '-c', program)
    ).stdout.trim()
    expect(await job('wait', 'jobfaults/n2', id)).toMatchObject({ status: 3 })
    const last = (await job('logs', 'jobfaults/n3', id)).stdout
    expect(last).toMatch(/^start \d+\n$/)
    const all = await job('logs', 'jobfaults/n3', id, '--all')
    const numbers = [...all.stdout.matchAll(/^start (\d+)$/gm)].map(([, number]) => Number(number))
    expect(numbers).toEqual(numbers.toSorted((a, b) => a - b))
    expect([new Set(numbers).size, all.stdout.endsWith(last)]).toEqual([8, true])
    expect(all.stderr).toMatch(/^task 0, an earlier start on n[123]:$/m)
  })

  it('jobs are listed while the store does not answer', () => {
    expect(run('lab', 'fault', 'pause', 'jobfaults/keeper')).toMatchObject({ status: 0 })
    const { stdout, stderr } = run('job', 'list', 'jobfaults/n1')
    run('lab', 'fault', 'continue', 'jobfaults/keeper')
    expect(stdout).toMatch(/^1 +failed +sh /m)
    expect(stderr).toContain('jobfaults/n1 is cut off from its store, so its answer may be old')
    expect(stderr).toContain("MapReduce jobs are not shown: the cluster's store does not answer")
  })

  it('a node takes no programs from strangers', () => {
    const { stdout } = run('node', 'status', 'jobfaults/n1', '--json')
    const MEMBER = JSON.parse(stdout).result.links[0].addresses[0].split('/')[0]
    const words = ['--input-type=module', '-e', STRANGER]
    const said = spawnSync(process.execPath, words, {
      env: { ...env, MEMBER },
      encoding: 'utf8',
      cwd: ROOT,
    })
    expect(said.stdout).toMatch(/^ERR_PERMISSION n1 takes no jobs from [\d.]+\n$/)
  })

  it('files: one that is missing, a directory, one that fills the node, a script', () => {
    writeFileSync(join(directory, 'large.bin'), Buffer.alloc(1_500_000, 7))
    writeFileSync(join(directory, 'count.sh'), '#!/bin/sh\nwc -c <"$1"\n')
    chmodSync(join(directory, 'count.sh'), 0o755)
    writeFileSync(join(directory, 'half.bin'), Buffer.alloc(700_000, 7))
    expect(submit('--file', 'nothing.txt', '--', 'true').stderr).toContain('nothing.txt: ENOENT')
    expect(submit('--file', '.', '--', 'true').stderr).toContain('pack a directory with tar')
    writeFileSync(join(directory, 'image'), '')
    truncateSync(join(directory, 'image'), 5 * 1024 ** 3)
    expect(submit('--file', 'image', '--', 'true').stderr).toContain('has at most 4294967296 bytes')
    expect(submit('--file', 'large.bin', '--', 'true').stderr).toContain('the files of jobs have')
    const counted = submit('-f', 'half.bin', '-f', 'count.sh', '--', './count.sh', 'half.bin')
    expect(counted).toMatchObject({ status: 0, stdout: '700000\n' })
  })

  it('what it prints arrives whole, and of more than is kept the end', async () => {
    const { status, stdout } = submit('--', 'seq', '5000000')
    // 39 MB are too much to be shown.
    const isWhole = stdout === execFileSync('seq', ['5000000'], { encoding: 'utf8', maxBuffer: 2 ** 26 })
    expect([status, isWhole]).toEqual([0, true])
    const id = (await job('submit', 'jobfaults/n2', '--', 'seq', '2000000')).stdout.trim()
    expect(await job('wait', 'jobfaults/n3', id)).toMatchObject({ status: 0 })
    const logs = run('job', 'logs', 'jobfaults/n3', id)
    expect(logs.stdout.endsWith('\n1999999\n2000000\n')).toBe(true)
    expect(logs.stdout.length).toBeLessThanOrEqual(8 * 2 ** 20)
    expect([logs.status, logs.stderr]).toEqual([1, expect.stringContaining('are not kept')])
  })

  it('a program does not wait for a reader that stands still, and that one hears what it has lost', async () => {
    const words = ['job', 'submit', 'jobfaults/n1', '--wait', '--', 'seq', '5000000']
    const reader = spawn(process.execPath, [MAIN, ...words], { env, stdio: ['ignore', 'pipe', 'pipe'] })
    try {
      let said = ''
      reader.stderr.on('data', text => {
        said += text
      })
      await once(reader.stdout, 'data')
      await until(() => said.includes('\n'))
      reader.kill('SIGSTOP')
      const id = /^job (\d+)$/m.exec(said)![1]!
      expect(run('job', 'wait', 'jobfaults/n2', id)).toMatchObject({ status: 0 })
      reader.kill('SIGCONT')
      reader.stdout.resume()
      expect(await once(reader, 'close')).toEqual([1, null])
      expect(said).toContain(`job ${id} succeeded, but part of its output is lost`)
    } finally {
      reader.kill('SIGKILL')
    }
  })

  it('a node that stops sends SIGTERM, and a task that then exits with 0 runs again', async () => {
    const file = join(directory, 'drained')
    const program = `[ -e ${file} ] && exit; trap 'echo tidy >${file}; exit 0' TERM; echo begun; while :; do sleep 0.1; done`
    const id = (await job('submit', 'jobfaults/n1', '--', 'sh', '-c', program)).stdout.trim()
    await until(async () => (await job('logs', 'jobfaults/n1', id)).stdout.includes('begun'), 'the program')
    const node = await nodeOf('n1', id)
    const other = `jobfaults/${NODES.find(name => name !== node)}`
    expect(run('lab', 'fault', 'stop', `jobfaults/${node}`)).toMatchObject({ status: 0 })
    expect(await job('wait', other, id)).toMatchObject({ status: 0 })
    expect((await job('show', other, id)).stdout).toContain(
      `task 0 was restarted once: the job service of ${node} was stopped or restarted`,
    )
    expect(run('lab', 'fault', 'start', `jobfaults/${node}`)).toMatchObject({ status: 0 })
  })

  it('a node is killed, another stands still, and a third is cut off while they run a program: it is never there twice', async () => {
    const file = join(directory, 'seen')
    // Each line is written as a whole, behind all others.
    const loop = `while [ ! -e ${file}.stop ]; do echo $PUTNEXT_NUMBER >>${file}; sleep 0.02; done`
    // The loop is neither in the program's process group nor in its session.
    const program = `setsid -w timeout 300 sh -c '${loop}'; true`
    const id = (await job('submit', 'jobfaults/n1', '--', 'sh', '-c', program)).stdout.trim()
    const numbers = (): number[] => readFileSync(file, 'utf8').trim().split('\n').map(Number)
    const starts = (): number => (existsSync(file) ? new Set(numbers()).size : 0)
    const begun = (count: number): Promise<void> => until(() => starts() >= count, `start ${count}`)
    await begun(1)
    const faults = [
      ['kill', 'start'],
      ['pause', 'continue'],
      ['partition', 'heal'],
    ] as const
    for (const [index, [begin, end]] of faults.entries()) {
      const node = (await Promise.all(NODES.map(name => nodeOf(name, id)))).find(name => name !== null)!
      const fault = (action: string): Said =>
        run('lab', 'fault', action, ...(action === 'heal' ? [] : [`jobfaults/${node}`]))
      expect(fault(begin)).toMatchObject({ status: 0 })
      await begun(index + 2)
      await pause(1_000)
      expect(fault(end)).toMatchObject({ status: 0 })
      await pause(3_000)
    }
    writeFileSync(`${file}.stop`, '')
    expect(await job('wait', 'jobfaults/n1', id)).toMatchObject({ status: 0 })
    const seen = numbers()
    expect(seen).toEqual(seen.toSorted((a, b) => a - b))
  })
})
