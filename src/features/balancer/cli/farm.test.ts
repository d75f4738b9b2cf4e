// @module-tag long
/** `putnext farm` and its routes on a node that balances: it serves by itself, and nobody else is there. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { runLine, type Said } from '../../../../test/support/cli/run-line.ts'
import { until } from '../../../../test/support/until.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'
import type { BalancerStatus } from '../../../node/control/farm-messages.ts'
import { formatStatus } from './farm.ts'

const directory = mkdtempSync(join(tmpdir(), 'putnext-farm-'))
const stop = new AbortController()
let ended: Promise<Said>

const run = (line: string, signal?: AbortSignal): Promise<Said> =>
  runLine({ commands: COMMANDS, groups: GROUPS }, line, {
    env: { PUTNEXT_STATE_DIR: directory },
    ...(signal === undefined ? {} : { signal }),
  })
/** Health and share in percent of each backend, as programs read them. */
async function backends(line = 'farm front'): Promise<string[]> {
  const { result } = JSON.parse((await run(`${line} --json`)).stdout) as { result: BalancerStatus }
  return result.farms[0]!.backends.map(
    ({ address, port, share, state, weight }) =>
      `${address}:${port} ${state} ${weight} ${Math.round(100 * share)}`,
  )
}

beforeAll(async () => {
  const file = join(directory, 'front.yaml')
  writeFileSync(
    file,
    `version: 1
name: front
arena: { size: 4MiB }
forwarding: true
hosts: { w2: ['fd00::2', 10.0.0.2], w3: [10.0.0.4, 10.0.0.3] }
services:
  echo: true
  balancer: { address: 10.0.0.100, port: 7, checkMs: 50, backends: [10.0.0.1, 10.0.0.3] }
links: [{ name: w0, driver: wire, wire: lan, addresses: [10.0.0.1/24, 10.0.0.2/24] }]
`,
  )
  ended = run(`node run ${file}`, stop.signal)
  await until(async () => (await run('farm front')).stdout.includes('unhealthy'), 'it knows who is there')
})
afterAll(async () => {
  stop.abort()
  expect((await ended).code).toBe(0)
  rmSync(directory, { recursive: true })
})

it('status shows people who serves', async () => {
  const { code, stdout } = await run('farm front status')
  expect(code).toBe(0)
  expect(stdout).toMatch(/^10\.0\.0\.100 tcp 7 \(nat\)\nBACKEND +HEALTH +SHARE +CONNECTIONS\n/)
  expect(stdout).toMatch(/^10\.0\.0\.1 +healthy +100\.0 % +█{20} +0$/m)
  expect(stdout).toMatch(/^10\.0\.0\.3 +unhealthy +0\.0 % +0$/m)
})

it('add, drain, undrain and remove change it at once, and tell what is so now', async () => {
  expect(await backends('farm front add 10.0.0.2:7 --weight 3')).toEqual([
    '10.0.0.1:0 well 1 100',
    '10.0.0.3:0 ill 1 0',
    '10.0.0.2:7 checking 3 0',
  ])
  await until(async () => (await backends())[2] === '10.0.0.2:7 well 3 75', 'it has three times as much')
  expect((await backends('farm front drain 10.0.0.2 --of 10.0.0.100:7'))[2]).toBe('10.0.0.2:7 leaving 3 0')
  expect((await backends('farm front undrain 10.0.0.2'))[2]).toBe('10.0.0.2:7 well 3 75')
  // It has no port of its own, and so this one.
  expect((await backends('farm front drain 10.0.0.1:7'))[0]).toBe('10.0.0.1:0 leaving 1 0')
  expect((await backends('farm front undrain 10.0.0.1'))[0]).toBe('10.0.0.1:0 well 1 25')
  expect((await run('farm front drain 10.0.0.2')).stdout).toMatch(/^10\.0\.0\.2:7 +leaving +0\.0 %/m)
  const { stdout } = await run('farm front drain 10.0.0.1')
  expect(stdout).toContain('no backend serves new clients of 10.0.0.100: bring back a backend, or add one')
  await run('farm front undrain 10.0.0.1')
  expect(await backends('farm front remove 10.0.0.2')).toEqual([
    '10.0.0.1:0 well 1 100',
    '10.0.0.3:0 ill 1 0',
  ])
  expect((await backends('farm front add 10.0.0.2 --spare'))[2]).toBe('10.0.0.2:0 checking 0 0')
  await run('farm front remove 10.0.0.2')
})

it('--of selects the farms that are shown, and the dry run warns of a gateway that does not move', async () => {
  const file = join(directory, 'pair.yaml')
  writeFileSync(
    file,
    `version: 1
name: pair
arena: { size: 4MiB }
forwarding: true
services:
  balancer:
    - { address: 10.0.0.100, port: 7, backends: [10.1.0.2], store: 10.0.0.9 }
    - { address: 10.0.0.100, port: 8, backends: [], store: 10.0.0.9 }
links:
  - { name: w0, driver: wire, wire: front, addresses: [10.0.0.1/24] }
  - { name: w1, driver: wire, wire: back, addresses: [10.1.0.1/24] }
`,
  )
  const warning = 'connections will hang after a failover, because the backends on w1 reach 10.0.0.100'
  expect((await run(`node run ${file} --dry-run`)).stderr).toContain(warning)
  const ending = new AbortController()
  const running = run(`node run ${file}`, ending.signal)
  try {
    await until(async () => (await run('farm pair')).stdout.includes(warning), 'the status has the warning')
    const shown = async (line: string) => (await run(`farm pair ${line}`)).stdout.match(/(?<= tcp )\d/g)
    expect(await shown('--of 10.0.0.100')).toEqual(['7', '8'])
    expect(await shown('--of 10.0.0.100:8')).toEqual(['8'])
    expect(await shown('drain 10.1.0.2 --of 10.0.0.100:7')).toEqual(['7'])
  } finally {
    ending.abort()
    await running
  }
})

it('a backend may have a name that the node knows', async () => {
  // It also has an address that no backend has.
  for (const action of ['drain', 'undrain']) expect((await run(`farm front ${action} w3`)).code).toBe(0)
  expect((await backends('farm front add w2:7 --spare'))[2]).toBe('10.0.0.2:7 checking 0 0')
  expect(await backends('farm front remove w2')).toHaveLength(2)
})

it.each([
  ['direct', 'it needs the address 10.0.0.100, too'],
  ['nat', 'its replies to 10.0.0.100 must be routed through this balancer'],
] as const)('%s: status says why a server that is well answers no client', async (mode, why) => {
  const status = (JSON.parse((await run('farm front --json')).stdout) as { result: BalancerStatus }).result
  const [farm] = status.farms
  const backends = farm!.backends.map(each => ({ ...each, isMute: true }))
  const text = formatStatus({ ...status, farms: [{ ...farm!, mode, backends }] })
  expect(text).toContain(`\n10.0.0.1 answers checks, but no client: ${why}`)
  // That one is ill, and nobody wonders.
  expect(text).not.toContain('10.0.0.3 answers')
  expect(formatStatus(status)).not.toContain('answers checks')
})

it.each([
  ['farm front drain 10.0.0.9', 1, '10.0.0.9 is not a backend of 10.0.0.100 port 7'],
  ['farm front add 10.0.0.1', 1, '10.0.0.1 serves 10.0.0.100 port 7 already'],
  ['farm front add 10.0.0.1:7', 1, '10.0.0.1:7 serves 10.0.0.100 port 7 already'],
  ['farm front drain 10.0.0.1:8', 1, '10.0.0.1:8 is not a backend of 10.0.0.100 port 7'],
  ['farm front add 224.0.0.1', 2, 'must be an address'],
  ['farm front add 0.0.0.0', 2, 'must be an address'],
  ['farm front add 10.0.0.100', 2, '10.0.0.100 is the address of the farm, not of a server'],
  ['farm front drain 10.0.0.1 --of 10.0.0.101', 1, 'this node balances no such address'],
  ['farm front --of 10.0.0.101', 1, 'this node balances no such address'],
  ['farm front --watch --of 10.0.0.100:8', 1, 'this node balances no such address'],
  ['farm front --of nothing', 2, '--of must be a virtual address'],
  ['farm front --weight 2', 2, '--weight goes only with add'],
  ['farm front drain 10.0.0.1 --spare', 2, '--spare goes only with add'],
  ['farm front add 10.0.0.2 --spare --weight 2', 2, 'a spare backend has no weight'],
  ['farm front drain 10.0.0.1 --watch', 2, '--watch goes only with status'],
  ['farm front add nobody', 2, 'must be an address'],
  ['farm front drain', 2, 'drain needs a backend'],
  ['farm front status 10.0.0.1', 2, 'status takes no backend'],
  ['farm front stop', 2, 'farm has no action "stop"'],
])('%s is refused with the reason', async (line, code, reason) => {
  const before = await backends()
  const messages = await run(line)
  expect(messages.stderr).toContain(reason)
  expect(messages.code).toBe(code)
  expect(await backends()).toEqual(before)
})
