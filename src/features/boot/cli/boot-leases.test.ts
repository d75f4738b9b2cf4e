import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { runLine } from '../../../../test/support/cli/run-line.ts'
import { until } from '../../../../test/support/until.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'

it('boot leases shows the listed machines, and those that asked in vain', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'putnext-leases-'))
  const stop = new AbortController()
  const run = (line: string) =>
    runLine({ commands: COMMANDS, groups: GROUPS }, line, {
      env: { PUTNEXT_STATE_DIR: directory },
      signal: stop.signal,
    })
  writeFileSync(
    join(directory, 'head.yaml'),
    `version: 1
name: head
arena: { size: 4MiB }
links: [{ name: lan, driver: wire, wire: lan, addresses: [10.0.0.1/24] }]
services:
  boot: { directory: image, machines: { pc1: { mac: '52:54:00:AB:00:01', address: 10.0.0.9 } } }
`,
  )
  const ended = run(`node run ${directory}/head.yaml`)
  onTestFinished(async () => {
    stop.abort()
    await ended
    rmSync(directory, { recursive: true })
  })
  await until(async () => (await run('boot leases head')).code === 0)
  await run('curl head http://10.0.0.1:6980/boot/node.json?mac=52:54:00:ab:00:02')
  expect((await run('boot leases head')).stdout.replace(/\d+ s ago/, 'now')).toBe(
    `beside another DHCP server, on lan
mac                machine     address   lease  last step
52:54:00:ab:00:01  pc1         10.0.0.9  -      -
52:54:00:ab:00:02  not listed  -         -      answer, now
`,
  )
})
