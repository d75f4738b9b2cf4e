import { EventEmitter } from 'node:events'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { until } from '../../../../test/support/until.ts'
import type { ConsoleClient } from './client.ts'
import { PipedCommand } from './piped-command.ts'
import type { ConsoleRecorder } from './recorder.ts'

it('a command whose client is cut off never sees the end of its input', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'putnext-console-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const client = Object.assign(new EventEmitter(), { send() {}, write() {}, fail() {}, setInputPaused() {} })
  const recorder = { folder: null, nowMs: () => 0, recordBestEffort() {} } as unknown as ConsoleRecorder
  const command = ['sh', '-c', 'trap "" HUP; cat >part && mv part whole']
  const program = { command, directory, env: process.env }
  const running = new PipedCommand('a', program, client as unknown as ConsoleClient, recorder)
  client.emit('input', Buffer.from('the first half'))
  await until(() => readdirSync(directory).length > 0)
  client.emit('done')
  await running.ended
  expect(readdirSync(directory)).toEqual(['part'])
})
