import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { runLine } from '../../../../test/support/cli/run-line.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'
import { checkNodeConfig, Node } from '../../../entry/node.ts'
// Before a test begins: on a busy machine this takes as long as a test may.
import './node-status.ts'

it('"node stop" sees the end of a node on another machine, whose socket stays', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'putnext-far-'))
  writeFileSync(join(directory, 'lab.json'), JSON.stringify({ machines: { names: ['m'], here: null } }))
  const asked: (string | undefined)[] = []
  // The node answers once more after the request to end. Then the launcher closes each connection.
  const launcher = createServer((request, response) => {
    if (asked.push(request.url) > 3) request.socket.destroy()
    else response.end(JSON.stringify({ name: 'n1' }))
  })
  onTestFinished(() => {
    launcher.close()
    rmSync(directory, { recursive: true })
  })
  const path = join(directory, 'n1.sock')
  await once(launcher.listen(path), 'listening')
  const env = { PUTNEXT_STATE_DIR: directory }
  const output = await runLine({ commands: COMMANDS, groups: GROUPS }, `node stop ${path}`, { env })
  expect(output.stdout).toBe('n1 ended\n')
  expect(asked).toEqual(['/status', '/shutdown', '/status?only=services', '/status?only=services'])
})

it('"node status" shows an unhealthy service once, also if the lines of the centre have it', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'putnext-status-'))
  const node = await Node.start(checkNodeConfig({ version: 1, name: 'n1', control: false }))
  const centre = {
    address: ['c'],
    unreachable: null,
    applied: null,
    packages: {},
    pending: [],
    refused: null,
  }
  const status = {
    ...node.status(),
    unhealthyServices: { a: 'no database', b: 'no disk' },
    centre: { ...centre, serving: true, problems: ['the service a is unhealthy: no database'] },
  }
  await node.close()
  const server = createServer((_, response) => response.end(JSON.stringify(status)))
  onTestFinished(() => {
    server.close()
    rmSync(directory, { recursive: true })
  })
  const path = join(directory, 'n1.sock')
  await once(server.listen(path), 'listening')
  const env = { PUTNEXT_STATE_DIR: directory }
  const { stdout } = await runLine({ commands: COMMANDS, groups: GROUPS }, `node status ${path}`, { env })
  expect(stdout.match(/(?<=the service )\w(?= is unhealthy)/g)).toEqual(['b', 'a'])
})
