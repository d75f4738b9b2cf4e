// @module-tag short
/** A node without free descriptors: says so, once, to its log and to each program that comes, and goes on when there are some again. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { attach, type IpcClient } from '../../src/stack/ipc/index.ts'
import { HANG_MS, until } from '../support/until.ts'

const root = fileURLToPath(new URL('../..', import.meta.url))
const reason = missing('shim')
const ATTACHED_MAX = 20

describe.skipIf(reason !== '')(titleWithSkipReason('ipc: no descriptor left', reason), () => {
  const clients: IpcClient[] = []
  let directory: string
  let node: ChildProcess | null = null
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'putnext-ipc-'))
  })
  afterEach(async () => {
    for (const client of clients.splice(0)) await client.close()
    node?.kill('SIGKILL')
    rmSync(directory, { recursive: true, force: true })
  })

  it('programs hear why, the log says it once, and later ones are taken', async () => {
    const file = join(directory, 'n1.yaml')
    const path = join(directory, 'n1.ipc')
    writeFileSync(
      file,
      JSON.stringify({ version: 1, name: 'n1', control: join(directory, 'n1.sock'), ipc: path }),
    )
    const program = [join(root, 'dist/cli/main.js'), 'node', 'run', file]
    node = spawn(process.execPath, program, { stdio: ['ignore', 'ignore', 'pipe'] })
    let log = ''
    node.stderr!.on('data', data => (log += data))
    await until(() => log.includes('ready'), 'the node')
    const open = readdirSync(`/proc/${node.pid}/fd`).length
    execFileSync('prlimit', [`--pid=${node.pid}`, `--nofile=${open + 8}`])

    let refusal: unknown = null
    while (refusal === null && clients.length < ATTACHED_MAX)
      await attach(path, { timeoutMs: HANG_MS }).then(
        client => clients.push(client),
        error => (refusal = error),
      )
    expect(refusal).toMatchObject({
      code: 'ERR_BUSY',
      message: expect.stringContaining('no file descriptor left (EMFILE)'),
    })
    for (let i = 0; i < 3; i++)
      await expect(attach(path, { timeoutMs: HANG_MS })).rejects.toMatchObject({ code: 'ERR_BUSY' })
    expect(log.match(/no file descriptor/g)).toHaveLength(1)

    for (const client of clients.splice(0, 3)) await client.close()
    await until(async () => {
      const client = await attach(path, { timeoutMs: HANG_MS }).catch(() => null)
      if (client !== null) clients.push(client)
      return client !== null
    }, 'a place')
    expect(log).toContain('programs can attach again')
  })
})
