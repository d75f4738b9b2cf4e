/** The example of tuntap2 against the kernel. In place of that package it gets another Duplex on a real TUN device. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { describe, expect, it, onTestFinished } from 'vitest'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { seededBytes } from '../support/seed.ts'

const ROOT = fileURLToPath(new URL('../../', import.meta.url))
const ECHO = `process.stdin.pipe(require('node:net').connect(7, '10.9.0.2')).pipe(process.stdout)`
const reason = missing('shim', 'namespaces', 'tun', 'ip') || (findProgram(['ping']) === null ? 'no ping' : '')

function makeProject(): string {
  const project = mkdtempSync(join(tmpdir(), 'putnext-duplex-'))
  onTestFinished(() => rmSync(project, { recursive: true, force: true }))
  mkdirSync(join(project, 'node_modules/tuntap2'), { recursive: true })
  symlinkSync(ROOT, join(project, 'node_modules/putnext'))
  symlinkSync(join(ROOT, 'test/support/tun-duplex.mjs'), join(project, 'node_modules/tuntap2/index.js'))
  copyFileSync(join(ROOT, 'docs/examples/programs/tuntap2.mjs'), join(project, 'program.mjs'))
  return project
}

describe.skipIf(reason !== '')(titleWithSkipReason('docs/examples/programs/tuntap2.mjs', reason), () => {
  it("answers the kernel's ping, and echoes 3 MB over TCP", async () => {
    const node = spawn('unshare', ['--net', process.execPath, '--no-deprecation', 'program.mjs'], {
      cwd: makeProject(),
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    onTestFinished(() => void node.kill('SIGKILL'))
    const [said] = await Promise.race([once(node.stdout, 'data'), once(node, 'close')])
    expect(String(said)).toBe('the node is 10.9.0.2, behind tun0\n')
    const beside = (command: string[], input?: Buffer): Buffer =>
      execFileSync('nsenter', [`--net=/proc/${node.pid}/ns/net`, ...command], {
        input,
        maxBuffer: 2 ** 24,
        timeout: 200_000,
      })

    expect(String(beside(['ping', '-c', '1', '-W', '100', '10.9.0.2']))).toContain('1 received')
    const sent = seededBytes(3_000_000)
    expect(beside([process.execPath, '-e', ECHO], sent).equals(sent)).toBe(true)
  })
})
