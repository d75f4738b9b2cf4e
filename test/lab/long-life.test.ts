/** A lab that lives long: its logs and its journal are bounded, and a full state directory is named. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { type LabFileInput, startLab } from '../../src/entry/lab.ts'
import { pruneLabs } from '../../src/lab/netns/prune.ts'
import { LabJournal, readSummary } from '../../src/lab/state/journal.ts'
import { LabDirectory } from '../../src/lab/state/lab-directory.ts'
import { LOG_BYTES_MAX } from '../../src/lab/state/log-end.ts'
import { endProcesses, isAlive, labMark, markedProcesses } from '../../src/lab/state/marks.ts'
import {
  missing,
  missingProgram,
  shim,
  titleWithSkipReason,
} from '../../src/stack/host/testing/requirements.ts'
import { until } from '../support/until.ts'
import { hostState, NO_STATE, run, temporaryState } from './host-state.ts'

const CLI = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
const ENTRY = new URL('../../dist/lab/index.js', import.meta.url).href
const MIB = 1_024 * 1_024
const HOSTS = {
  nodes: { a: { kind: 'linux' }, b: { kind: 'linux' } },
  links: ['a -- b'],
} satisfies LabFileInput
const reason = missing('root', 'shim', 'namespaces') || missingProgram('unshare')

const spaceOf = (path: string): number => statSync(path).blocks * 512
const putnext = (line: string) => run(process.execPath, [CLI, ...line.split(' ')])

describe.skipIf(reason !== '')(titleWithSkipReason('a lab that lives long', reason), () => {
  let state = NO_STATE
  beforeAll(() => {
    state = temporaryState()
    vi.stubEnv('PUTNEXT_STATE_DIR', state.path)
  })
  afterAll(() => {
    vi.unstubAllEnvs()
    state.remove()
  })

  it("keeps the newest part of a host's log, without a gap in it", async () => {
    await using lab = await startLab({ nodes: { a: { kind: 'linux', exec: ['seq 4000000'] } } })
    const directory = new LabDirectory(lab.name)
    await until(() => spaceOf(directory.log('a')) < 18 * MIB, 'the trimming of the log')
    const lines = (await lab.logs('a')).split('\n').slice(1, -1)
    expect(lines.length).toBeGreaterThan(MIB)
    expect([lines[0], lines.at(-1)]).toEqual([String(4_000_001 - lines.length), '4000000'])
    expect(putnext(`lab logs ${lab.name}/a -n 1`).text).toBe('4000000\n')

    // After its death, `reset` starts the trimmer again. Many long logs share a budget.
    await endProcesses(() => markedProcesses(labMark(lab.name, readSummary(directory.journal).id!)))
    const logs = ['a', 'b', 'c', 'd', 'e', 'f'].map(name => directory.log(name))
    for (const log of logs) appendFileSync(log, Buffer.alloc(LOG_BYTES_MAX, 'x\n'))
    await lab.fault('reset')
    await until(() => logs.reduce((sum, log) => sum + spaceOf(log), 0) < 70 * MIB, 'the trimming of all logs')
    expect((await lab.logs('a')).slice(0, 4)).toBe('x\nx\n')
  })

  it('frees the old part of its journal, and a new command still knows its state', async () => {
    await using lab = await startLab(HOSTS)
    await lab.fault('kill b')
    const path = new LabDirectory(lab.name).journal
    {
      using journal = new LabJournal(path)
      for (let us = 0; us < 40_000; us++) journal.write({ kind: 'fault', what: 'link a--b', value: 'up', us })
    }
    expect(statSync(path).size).toBeGreaterThan(2 * MIB)
    await until(() => spaceOf(path) < 1.2 * MIB, 'the trimming of the journal')
    expect(putnext(`lab status ${lab.name}`).text).toContain('b does not run')
    expect(putnext(`lab fault reset --lab ${lab.name}`).code).toBe(0)
    expect((await lab.status()).differences).toEqual([])
  })

  it('names a full state directory, and can still be removed', () => {
    const folder = temporaryState()
    onTestFinished(folder.remove)
    writeFileSync(join(folder.path, 'full.yaml'), 'version: 1\nname: full\nnodes: { a: }')
    const script = `export PUTNEXT_STATE_DIR=$PWD/small && mkdir small && mount -t tmpfs -o size=2m,mode=700 none small &&
      "$@" lab up full.yaml -q && cat /dev/zero >small/filler 2>/dev/null
      "$@" lab status full >status; echo "status $?"; grep -c 'state directory .* is full' status
      "$@" lab fault restart full/a 2>&1; "$@" lab up full.yaml --name second -q 2>&1
      "$@" lab down full -q; echo "down $?"`
    const { text } = run('unshare', [
      '--mount',
      'sh',
      '-c',
      `cd ${folder.path}; ${script}`,
      'sh',
      process.execPath,
      CLI,
    ])
    expect(text).toMatch(/status 3\n1\n.*down 0\n/s)
    expect(text.match(/the state directory \S+\/small is full/g)).toHaveLength(2)
  })

  it('is pruned if its test and its keeper were both killed', async () => {
    const program = `import { startLab } from '${ENTRY}'
      await startLab(${JSON.stringify(HOSTS)}, { name: 'orphan' }); console.log('up'); setInterval(() => {}, 1_000)`
    const runner = spawn(process.execPath, ['--input-type=module', '-e', program])
    onTestFinished(() => void runner.kill('SIGKILL'))
    await once(runner.stdout, 'data')
    expect(await pruneLabs(FEATURES, { shim })).toMatchObject([
      { name: 'orphan', condition: 'whole', removal: null },
    ])
    const keeper = readSummary(new LabDirectory('orphan').journal).owner!
    process.kill(runner.pid!, 'SIGSTOP')
    process.kill(keeper.pid, 'SIGKILL')
    runner.kill('SIGKILL')
    await until(() => !isAlive(keeper))
    expect(await pruneLabs(FEATURES, { shim })).toMatchObject([
      { condition: 'orphaned', removal: { namespaces: expect.any(Number) } },
    ])
    expect(hostState(shim!, 'orphan', state.path)).toEqual({
      namespaces: [],
      links: [],
      processes: [],
      files: [],
    })
  })
})
