/** `putnext run`: a program goes on when its node dies, and has its ports again when the node is back. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { describe, expect, it, onTestFinished } from 'vitest'
import { ControlClient } from '../../../src/node/control/client.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { until } from '../../support/until.ts'

const here = (path: string): string => fileURLToPath(new URL(path, import.meta.url))
const COMMAND = here('../../../dist/cli/main.js')
const reason = [missing('shim'), existsSync(COMMAND) ? '' : 'dist is not built'].filter(Boolean).join(', ')

describe.skipIf(reason !== '')(titleWithSkipReason('putnext run', reason), () => {
  it('a program has its ports again on the next life of its node', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'putnext-life-'))
    const control = join(directory, 'n1.sock')
    const file = join(directory, 'n1.json')
    writeFileSync(file, JSON.stringify({ version: 1, name: 'n1' }))
    const client = new ControlClient(control)
    const children: ChildProcess[] = []
    const start = (...words: string[]): ChildProcess => {
      const env = { ...process.env, PUTNEXT_LATE_MS: '100' }
      const child = spawn(process.execPath, [COMMAND, ...words], { env, stdio: ['ignore', 'pipe', 'pipe'] })
      children.push(child)
      return child
    }
    const startNode = async (): Promise<ChildProcess> => {
      const node = start('node', 'run', file, '--control', control)
      await until(() => client.status().then(Boolean, () => false), 'the node')
      return node
    }
    onTestFinished(async () => {
      // The program before its node; the command passes the signal on.
      for (const child of children.reverse()) {
        if (child.exitCode !== null || child.signalCode !== null) continue
        child.kill('SIGINT')
        await once(child, 'exit')
      }
      rmSync(directory, { recursive: true, force: true })
    })
    const node = await startNode()
    const program = start('run', control, '--', process.execPath, here('outlives-node.mjs'))
    let said = ''
    for (const stream of [program.stdout!, program.stderr!])
      stream.on('data', data => {
        said += data
      })
    const asked = async (): Promise<string> => {
      const { socket } = await client.openStream({ to: '127.0.0.1', toPort: 7500 })
      return text(socket.end())
    }
    const hasAnswers = (): boolean => /peer \d+\n/.test(said) && /group \d+\n/.test(said)
    await until(hasAnswers, 'the program')
    const own = Number(/peer (\d+)/.exec(said)![1])
    expect(await asked()).toBe(`server ${own}`)

    node.kill('SIGKILL')
    await until(() => /accept ENETDOWN/.test(said) && /recvmsg ENETDOWN/.test(said), 'errors')
    expect(said).toMatch(/putnext: node n1 has gone/)
    said = ''
    await startNode()
    await until(() => /putnext: node n1 is back/.test(said) && hasAnswers(), 'the ports')
    expect(await asked()).toBe(`server ${own}`)
  })
})
