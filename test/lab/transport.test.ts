/** Types the commands of docs/reference/protocols.md: a transport from a lab file, in namespaces. */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { readerEnvironment } from '../interop/guide/shell.ts'
import { mismatch, stepsOf } from '../interop/guide/text.ts'
import { HANG_MS } from '../support/until.ts'

const reason = missing('shim', 'namespaces', 'tun', 'ip')

it.skipIf(reason !== '')(titleWithSkipReason('carries node:http and RPC between namespaces', reason), () => {
  const directory = mkdtempSync(join(tmpdir(), 'putnext-transport-'))
  const env = readerEnvironment(directory)
  const run = (command: string) =>
    spawnSync('sh', ['-c', `${command} 2>&1`], { env, encoding: 'utf8', timeout: HANG_MS })
  onTestFinished(() => {
    run('putnext lab down transport')
    rmSync(directory, { recursive: true, force: true })
  })
  const steps = stepsOf(readFileSync('docs/reference/protocols.md', 'utf8'))
  expect(steps).toHaveLength(3)
  for (const { command, expected } of steps) {
    const { stdout, status } = run(command)
    expect([status, mismatch(stdout.trimEnd().split('\n'), expected)], stdout).toEqual([0, ''])
  }
})
