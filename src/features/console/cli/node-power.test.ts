// @module-tag long
/** `putnext node power`, and the ways to a node that only the centre knows. */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { afterAll, expect, it, onTestFinished, vi } from 'vitest'
import { runLine } from '../../../../test/support/cli/run-line.ts'
import { freePort } from '../../../../test/support/free-port.ts'
import { until } from '../../../../test/support/until.ts'
import { readAuthority } from '../../../distributed/trust/certificates/authority-files.ts'
import { certificatesPem } from '../../../distributed/trust/certificates/certificate.ts'
import { certifiedKeyOf, issueKey } from '../../../distributed/trust/certificates/issue.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'
import { HostRandom } from '../../../stack/base/host-random.ts'

const directory = mkdtempSync(join(tmpdir(), 'putnext-power-'))
const at = (name: string): string => join(directory, name)
const read = (name: string): string => readFileSync(at(name), 'utf8')
const run = (line: string | string[], signal = new AbortController().signal) =>
  runLine({ commands: COMMANDS, groups: GROUPS }, line, {
    env: { PUTNEXT_STATE_DIR: at('run'), PUTNEXT_TICKET_DIR: at('me') },
    signal,
  })

/** A switched socket, whose state is the last line of a file. */
const socket = (file: string) => ({
  on: ['sh', '-c', `echo "$0 is on" >> ${file}`, '{name}/{label.rack}'],
  off: ['sh', '-c', `echo "$0 is off" >> ${file}`, '{name}/{label.rack}'],
  state: ['tail', '-1', file],
})

// Labs take their place from the environment of the process.
vi.stubEnv('PUTNEXT_STATE_DIR', at('run'))
afterAll(() => rmSync(directory, { recursive: true }))

it('runs the commands of a node file, in its directory', async () => {
  const write = (power: object): void =>
    writeFileSync(
      at('n1.yaml'),
      JSON.stringify({ version: 1, name: 'n1', centre: { address: 'c', labels: { rack: 7 } }, power }),
    )
  write({ off: socket('file').off })
  expect((await run(`node power ${at('n1.yaml')} cycle`)).stderr).toContain('n1 has no command power.on')
  expect(existsSync(at('file'))).toBe(false)
  write(socket('file'))
  expect((await run(`node power ${at('n1.yaml')} cycle`)).stdout).toBe('n1: switched off and on\n')
  expect(read('file')).toBe('n1/7 is off\nn1/7 is on\n')
  expect((await run(`node power ${at('n1.yaml')} state`)).stdout).toBe('n1: on\n')
  expect((await run('node power n9 on')).stderr).toContain('no centre runs on this machine')
  expect((await run('node power n9 reboot')).code).toBe(2)
})

/** Runs a command until the test ends, and waits for an answer to another one. */
async function start(line: string, question: string, answer: RegExp): Promise<void> {
  const stop = new AbortController()
  const ended = run(line, stop.signal)
  onTestFinished(async () => {
    stop.abort()
    await ended
  })
  const failed = ended.then(({ stderr }) => stop.signal.aborted || Promise.reject(new Error(stderr)))
  const isUp = async (): Promise<boolean> => answer.test((await delay(100).then(() => run(question))).stdout)
  await Promise.race([failed, until(isUp, question, 100_000)])
}

it('the centre finds a console by name, and runs only its own commands', async () => {
  const [port, own] = [await freePort(), await freePort()]
  const write = (name: string, file: object): void =>
    writeFileSync(at(`${name}.yaml`), JSON.stringify({ version: 1, name, arena: { size: '8MiB' }, ...file }))
  write('c0', { services: { store: { directory: 'c0' }, centre: { port, kernel: true } } })
  write('web1', {
    centre: `127.0.0.1:${port}`,
    power: { on: ['touch', at('reported')] },
    services: { console: { from: ['127.0.0.1'], kernel: true, port: own } },
  })
  await start(`node run ${at('c0.yaml')}`, 'node status c0', /centre/)
  await start(`node run ${at('web1.yaml')}`, 'console web1 log --centre c0', /node.started: web1/)

  expect((await run('node power web1 on')).stderr).toContain('web1 has no command power.on')
  expect(existsSync(at('reported'))).toBe(false)
  const power = {
    on: ['sh', '-c', `echo "$PUTNEXT_NODE running" > ${at('centre')}`],
    state: ['cat', at('centre')],
  }
  expect(await run(['config', 'set', 'web1', `power=${JSON.stringify(power)}`])).toMatchObject({ code: 0 })
  expect((await run('node power web1 on')).stdout).toBe('web1: switched on\n')
  expect(JSON.parse((await run('node power web1 state --json')).stdout).result).toMatchObject({
    ...{ state: 'on', output: 'web1 running' },
  })
})

it("in a lab, the way leads through the centre's node, and a dead node can be switched", async () => {
  const lab = {
    ...{ version: 1, name: 'hall', mode: 'inproc', centre: 'c1', links: ['c1 -- web1', 'c1 -- web2'] },
    trust: { allow: { console: ['person:alice'] } },
    nodes: {
      c1: { services: { store: { directory: 'data' }, centre: true } },
      web1: { services: { console: true } },
      web2: { labels: { rack: 'r2' }, power: socket('lab') },
    },
  }
  writeFileSync(at('hall.yaml'), JSON.stringify(lab))
  // The centre lists a node before its services start. The lab's status lists it only when the lab is up.
  await start(`lab up ${at('hall.yaml')}`, 'lab status hall', /web1/)
  await until(async () => /web1.*web2/s.test((await run('centre nodes')).stdout), 'the centre knows both')

  expect((await run('console web1 log --centre c1')).stderr).toContain('does not admit the node c1')
  mkdirSync(at('me'))
  const { authority, roots } = readAuthority(at('run/hall/trust'))
  const alice = { kind: 'person', name: 'alice', groups: ['root'], names: [] } as const
  const { key, chain } = certifiedKeyOf(
    issueKey(authority, alice, { nowMs: Date.now(), random: new HostRandom() }),
  )
  writeFileSync(at('me/ticket.pem'), key + chain, { mode: 0o600 })
  writeFileSync(at('me/root.crt'), certificatesPem(roots))
  expect((await run('console web1 log --centre c1')).stdout).toContain('node.started: web1')
  expect((await run('console web1 plumbing --node c1')).stdout).toContain('└─ wire')
  expect((await run('console web2 log --centre c1')).stderr).toContain('web2 has no console')

  expect((await run('lab fault kill hall/web2')).code).toBe(0)
  expect((await run('node power hall/web2 off')).code).toBe(0)
  expect(read('lab')).toBe('web2/r2 is off\n')
})
