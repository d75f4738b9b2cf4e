// @module-tag heavy
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { describe, expect, it } from 'vitest'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { HANG_MS, until } from '../support/until.ts'

const root = fileURLToPath(new URL('../..', import.meta.url))

describe('docs/examples/programs', () => {
  it('two-nodes.mjs: a datagram socket talks to the echo service over a wire that loses packets', async () => {
    const { stdout } = await promisify(execFile)(process.execPath, ['docs/examples/programs/two-nodes.mjs'], {
      cwd: root,
      timeout: HANG_MS,
    })
    expect(stdout).toMatch(/^hello, stack \(from 10\.0\.0\.1:7, try \d+\)\n$/)
  })

  it('web.mjs: the server and the client of node:http, on two stacks and a wire that loses packets', async () => {
    const { stdout } = await promisify(execFile)(process.execPath, ['docs/examples/programs/web.mjs'], {
      cwd: root,
      timeout: HANG_MS,
    })
    expect(stdout).toBe('200: 2000000 bytes, the same\nsent again: yes\n')
  })

  it('echo-messages.mjs: an echo and its client copy nothing', async () => {
    const program = 'docs/examples/programs/echo-messages.mjs'
    const { stdout } = await promisify(execFile)(process.execPath, [program], { cwd: root, timeout: HANG_MS })
    expect(stdout).toBe('1000000 bytes echoed, 0 copied\n')
  })

  it('proxy.mjs: a relay copies nothing', async () => {
    const program = 'docs/examples/programs/proxy.mjs'
    const { stdout } = await promisify(execFile)(process.execPath, [program], { cwd: root, timeout: HANG_MS })
    expect(stdout).toBe('1000000 bytes arrived\n0 copied\n')
  })

  it.skipIf(missing('shim') !== '')(
    titleWithSkipReason(
      'grpc-service.mjs, grpc-caller.mjs: every call that succeeded in another process did run',
      missing('shim'),
    ),
    async () => {
      const folder = mkdtempSync(join(tmpdir(), 'putnext-grpc-'))
      const path = join(folder, 'n1.ipc')
      const service = spawn(process.execPath, ['docs/examples/programs/grpc-service.mjs', path], {
        cwd: root,
      })
      let said = ''
      service.stdout.on('data', text => {
        said += text
      })
      try {
        await until(() => said.includes('ready'), 'the service')
        const call = (where: string, callers: string): Promise<{ stdout: string }> => {
          const words = ['docs/examples/programs/grpc-caller.mjs', where, '100', callers]
          return promisify(execFile)(process.execPath, words, { cwd: root, timeout: HANG_MS })
        }
        const kernel = /127\.0\.0\.1:\d+/.exec(said)![0]
        const answers = await Promise.all([call(path, '1'), call(path, '20'), call(kernel, '20')])
        for (const { stdout } of answers) expect(stdout).toMatch(/^100 calls succeeded, \d+ µs each\n$/)
      } finally {
        service.kill('SIGTERM')
        await once(service, 'close')
        rmSync(folder, { recursive: true, force: true })
      }
      expect(said).toContain('total: 300\n')
    },
  )

  it.skipIf(missing('shim') !== '')(
    titleWithSkipReason('guard-file.mjs: programs that run at once add a line each', missing('shim')),
    async () => {
      const folder = mkdtempSync(join(tmpdir(), 'putnext-lease-'))
      const env = { ...process.env, PUTNEXT_STATE_DIR: join(folder, 'state') }
      const file = join(folder, 'store.yaml')
      copyFileSync(join(root, 'docs/examples/nodes/store.yaml'), file)
      const keeper = spawn(process.execPath, ['dist/cli/main.js', 'node', 'run', file], { cwd: root, env })
      let said = ''
      keeper.stderr.on('data', text => {
        said += text
      })
      try {
        await until(() => said.includes('ready'), 'the node')
        const diary = join(folder, 'diary.txt')
        const words = ['docs/examples/programs/guard-file.mjs', diary]
        const run = () => promisify(execFile)(process.execPath, words, { cwd: root, env, timeout: HANG_MS })
        await Promise.all([run(), run(), run(), run()])
        const lines = readFileSync(diary, 'utf8').trimEnd().split('\n')
        const numbers = lines.map(line => Number(/^holder (\d+): process \d+$/.exec(line)![1]))
        expect(numbers).toHaveLength(4)
        expect(numbers).toEqual([...numbers].sort((a, b) => a - b))
      } finally {
        keeper.kill('SIGTERM')
        await once(keeper, 'close')
        rmSync(folder, { recursive: true, force: true })
      }
    },
  )

  it.skipIf(missing('shim') !== '')(
    titleWithSkipReason(
      'shared-store.mjs: uses a store through a node; the guide shows this program',
      missing('shim'),
    ),
    async () => {
      const path = 'docs/examples/programs/shared-store.mjs'
      const program = readFileSync(join(root, path), 'utf8')
      expect(readFileSync(join(root, 'docs/distributed/cluster.md'), 'utf8')).toContain(program)
      const folder = mkdtempSync(join(tmpdir(), 'putnext-shared-'))
      const env = { ...process.env, PUTNEXT_STATE_DIR: join(folder, 'state') }
      const file = join(folder, 'n2.yaml')
      const link = '{ name: lan, driver: wire, wire: lan, addresses: [10.77.1.2/16] }'
      const services = '{ store: { directory: data } }'
      writeFileSync(file, `version: 1\nname: n2\nipc: true\nlinks: [${link}]\nservices: ${services}\n`)
      const node = spawn(process.execPath, ['dist/cli/main.js', 'node', 'run', file], { cwd: root, env })
      let said = ''
      node.stderr.on('data', text => {
        said += text
      })
      try {
        await until(() => said.includes('ready'), 'the node')
        const run = promisify(execFile)(process.execPath, [path, 'n2'], { cwd: root, env, timeout: HANG_MS })
        expect((await run).stdout).toBe('color: blue\n')
      } finally {
        node.kill('SIGTERM')
        await once(node, 'close')
        rmSync(folder, { recursive: true, force: true })
      }
    },
  )

  it('libraries.mjs: undici, ws and node:http2 on one stack', async () => {
    const program = 'docs/examples/programs/libraries.mjs'
    const { stdout } = await promisify(execFile)(process.execPath, [program], { cwd: root, timeout: HANG_MS })
    expect(stdout).toBe('undici: from node:http\nws: echo, echo\nhttp2: over one connection\n')
  })
})
