// @module-tag long
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { runLine } from '../../../../../test/support/cli/run-line.ts'
import { freePort } from '../../../../../test/support/free-port.ts'
import { TestAuthority } from '../../../../../test/support/trust.ts'
import { until } from '../../../../../test/support/until.ts'
import { writeAuthority } from '../../../../distributed/trust/certificates/authority-files.ts'
import { readCertificates } from '../../../../distributed/trust/certificates/files.ts'
import { COMMANDS, GROUPS } from '../../../../entry/commands.ts'
import { checkNodeConfig, Node, readNodeConfig } from '../../../../entry/node.ts'
import { controlSocketPath } from '../../../../node/base/state-dir.ts'
import type { NodeConfigInput } from '../../../../node/config/schema.ts'
import { ControlPort } from '../../../../node/control/control.ts'

const directory = mkdtempSync(join(tmpdir(), 'putnext-join-'))
const at = (file: string): string => join(directory, file)
const env = { PUTNEXT_STATE_DIR: at('state') }
const run = (line: string) =>
  runLine({ commands: COMMANDS, groups: GROUPS }, line.replaceAll('@', directory), { env })
const joinLine = async (words: string): Promise<string> =>
  (await run(`ca code ${words}`)).stdout.trim().replace('putnext ', '')

const ca = new TestAuthority()
let node: Node
let control: ControlPort

beforeAll(async () => {
  expect((await run('ca list')).stderr).toContain('no node with services.authority runs on this machine')
  writeAuthority(at('ca'), { roots: ca.root.chain, authority: ca.authority })
  const authority = { directory: 'ca', kernel: true, port: await freePort(), lifetime: '5s', refresh: '1s' }
  // By hand, so that it outlasts the test.
  const input = {
    version: 1,
    name: 'ca',
    trust: ca.config('ca', { names: ['127.0.0.1'] }),
    services: { authority },
  }
  node = await Node.start(checkNodeConfig(input as unknown as NodeConfigInput), { directory })
  mkdirSync(at('state'), { recursive: true, mode: 0o700 })
  control = await ControlPort.open(node, { path: controlSocketPath('ca', undefined, env) })
})

afterAll(async () => {
  await control.close()
  await node.close()
  rmSync(directory, { recursive: true })
})

it('a join that cannot write its results does not use the code; the joined node rewrites its files', async () => {
  const line = await joinLine('n2 --for 10.0.0.2')
  mkdirSync(at('n2'))
  writeFileSync(at('n2/root.crt'), new TestAuthority().roots)
  writeFileSync(at('bad.yaml'), 'trust: [')
  writeFileSync(
    at('n2/n2.yaml'),
    '# mine\nversion: 1\nname: n2\ntrust:\n  allow: { echo: [anyone] }\nseed: 007\n',
  )
  expect((await run(`${line} -o @/n2`)).stderr).toContain('contains a root certificate that does not have')
  expect((await run(`${line} -f @/bad.yaml`)).stderr).toContain('"trust" cannot be added')
  expect((await run(`${line} -o @/bad.yaml/x`)).stderr).toContain('bad.yaml/x')
  expect((await run(line.replace(/--root \w+/, ''))).stderr).toContain('--root is missing')
  writeFileSync(at('given.crt'), ca.roots)
  const withFile = line.replace(/--root \w+/, '--root @/given.crt')
  expect((await run(`${withFile} -f @/n2/n2.yaml --force`)).stdout).toContain(
    'joined as node n2, for n2, 10.0.0.2',
  )
  expect(statSync(at('n2/n2.key')).mode & 0o777).toBe(0o600)
  expect(readFileSync(at('n2/n2.yaml'), 'utf8')).toMatch(/^# mine\n.*allow: \{ echo: \[ ?anyone/s)
  expect(readFileSync(at('n2/n2.yaml'), 'utf8')).toContain('seed: 007')

  const serialNow = (): string => readCertificates(at('n2/n2.crt'))[0]!.serial
  const first = serialNow()
  const n2 = await Node.start(readNodeConfig(at('n2/n2.yaml')), { directory: at('n2') })
  await until(() => serialNow() !== first && existsSync(at('n2/n2.crt.revoked'))).finally(() => n2.close())
})

it('revokes by name, serial number and file, and explains what it cannot', async () => {
  const { certificate } = ca.files(directory, 'person:alice')
  expect((await run('ca revoke alice')).stderr).toContain('knows no certificate or code of alice')
  const { stdout, stderr } = await run(`ca revoke ${certificate}`)
  expect(stdout).toContain('revoked 1 certificate of person:alice')
  // The node that joined has stopped.
  for (const text of [stderr, (await run('ca list')).stderr]) expect(text).toMatch(/confirmed (yet )?by n2\b/)
  expect((await run(`ca revoke ${readCertificates(certificate)[0]!.serial.toLowerCase()}`)).stderr).toContain(
    'is revoked already',
  )
  await joinLine('n3')
  expect((await run('ca list')).stdout).toMatch(/person:alice +revoked.*node:n3 +code/s)
  expect((await run('ca revoke n3')).stdout).toBe('withdrew the code of n3\n')
  expect((await run('ca code ca')).stderr).toContain('the node ca has joined already')
  expect((await run('ca code N4')).stderr).toContain('lower-case letters')
  expect((await run('ca code n4 --for a/b')).stderr).toContain('must be a DNS name or an address')
})
