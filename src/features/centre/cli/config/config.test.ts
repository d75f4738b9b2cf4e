// @module-tag long
/** `putnext config` with a real centre and two real nodes. They have `trust`, but no audit log. */
import { createHash, X509Certificate } from 'node:crypto'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { runLine, type Said } from '../../../../../test/support/cli/run-line.ts'
import { freePort } from '../../../../../test/support/free-port.ts'
import { TestAuthority } from '../../../../../test/support/trust.ts'
import { until } from '../../../../../test/support/until.ts'
import { COMMANDS, GROUPS } from '../../../../entry/commands.ts'
import { isSignatureOf, statementOf } from '../../../../node/control/signing/signed-request.ts'
import type { PastChange } from '../../service/config/ledger.ts'
import { canonicalText } from '../../service/config/tree.ts'
import { ANY_CENTRE, commandAction } from '../../service/protocol/signed-command.ts'

const folder = mkdtempSync(join(tmpdir(), 'putnext-config-'))
const authority = new TestAuthority()
const stop = new AbortController()
const running: Promise<Said>[] = []

/** @param person - none for a command without a ticket, which calls as the centre's node */
const run = (line: string, person = 'none', signal?: AbortSignal): Promise<Said> =>
  runLine({ commands: COMMANDS, groups: GROUPS }, line.replaceAll('@', `${folder}/`), {
    env: { PUTNEXT_STATE_DIR: folder, PUTNEXT_TICKET_DIR: join(folder, person), PUTNEXT_CENTRE: 'c1' },
    ...(signal && { signal }),
  })

async function output(line: string, person?: string): Promise<string> {
  const { code, stdout, stderr } = await run(line, person)
  expect(code, stdout + stderr).toBe(0)
  return stdout
}

async function start(name: string, more: object): Promise<void> {
  const trust = authority.config(name, { names: ['127.0.0.1'] })
  writeFileSync(
    join(folder, `${name}.yaml`),
    JSON.stringify({ version: 1, name, arena: { size: '8MiB' }, trust, ...more }),
  )
  running.push(run(`node run @${name}.yaml`, 'none', stop.signal))
  await until(async () => (await run(`node status ${name}`)).code === 0)
}

beforeAll(async () => {
  for (const name of ['alice', 'bob']) {
    const { key, chain } = authority.issue(`person:${name}`, { groups: ['root'] })
    mkdirSync(join(folder, name))
    writeFileSync(join(folder, name, 'ticket.pem'), key + chain, { mode: 0o600 })
    writeFileSync(join(folder, name, 'root.crt'), authority.roots)
  }
  const port = await freePort()
  await start('c1', {
    services: { store: { directory: 'data' }, centre: { port, kernel: true, leaseMs: 600_000 } },
  })
  const address = `127.0.0.1:${port}`
  await start('n1', { centre: { address, labels: { role: 'web' } }, limits: { ttl: 9 } })
  await start('n2', { centre: address })
  await output('centre status --nodes 2 --wait 100s')
})

afterAll(async () => {
  stop.abort()
  await Promise.all(running)
  rmSync(folder, { recursive: true })
})

describe('putnext config', () => {
  it('gives a node the values of a role only once the centre has given it that role', async () => {
    expect(await output('config set role=web services.echo=true limits.ttl=32')).toContain(
      'reaches 0 of 2 nodes',
    )
    expect((await run('centre status')).stdout).toContain('the label role in the own file of n1 is ignored')
    expect(await output('config label n1 role=web --wait')).toContain('applied by 1 node: n1')
    expect(await output('node status n1')).toContain('echo')
    expect(await output('config why n1 limits.ttl')).toMatch(
      /^limits.ttl = 32\n {2}from role=web \(change 1, .*, node:c1\)\n {2}overrides 9 from own file\n/,
    )
    expect(await output('config diff n1')).toBe('limits.ttl: 9 -> 32\nservices.echo: (none) -> true\n')
    expect(await output('config get n1')).not.toContain('PRIVATE KEY')
  })

  it.each([
    ['set role=wbe limits.ttl=3 --dry-run', 0, 'no node has the label role=wbe; did you mean "role=web"?'],
    ['set n9 limits.ttl=3 --dry-run', 0, 'no node n9 has reported to the centre; did you mean "n1"?'],
    ['set web limits.ttl=3 --dry-run', 0, 'did you mean "role=web"?'],
    ['set n1..2 limits.ttl=3 --dry-run', 0, 'reaches 2 of 2 nodes'],
    ['label n1..3 tier=a --dry-run', 0, 'no node n3 has reported'],
    ['label n3..1 tier=a', null, 'a range counts upwards'],
    ['why n1..2', null, 'is a range'],
    ['restart role=wbe', null, 'did you mean "role=web"?'],
    ['history n9', null, 'did you mean "n1"?'],
    ['why n1 limits.tll', null, 'did you mean "ttl"?'],
    ['local n1 limits.tll', null, 'did you mean "ttl"?'],
    ['why n2 limits.ttl', 0, 'its default applies: 64\n'],
    ['why n2 forwarding', 0, 'its default applies: false\n'],
    ['undo 1', null, 'config undo --change 1'],
  ])('explains: config %s', async (line, code, text) => {
    const messages = await run(`config ${line}`)
    expect(messages.stdout + messages.stderr).toContain(text)
    expect(messages.code === 0).toBe(code === 0)
  })

  it('names the services that a change restarts', async () => {
    expect(await output('config set n1 services.echo.port=70 --dry-run')).toContain(
      'services.echo.port at once; restarts the service echo\n',
    )
  })

  it('says where a node must restart, and restarts it', async () => {
    const dry = await output('config set n2 arena.size=4MiB limits.ttl=5 --dry-run')
    expect(dry).toContain('n2: limits.ttl at once; arena.size after a restart\ndry run')
    expect(await output('config set n2 arena.size 4MiB --wait')).toContain(
      '"putnext config restart" on 1 node: n2',
    )
    expect(await output('config restart --batch 1')).toContain('applied by 1 node: n2')
    expect(await output('config restart')).toBe('nothing to change\n')
    const { result } = JSON.parse(await output('config set n2 limits.ttl=6 --wait --json'))
    expect(result).toMatchObject({ absent: [], nodes: [{ name: 'n2', state: 'applied' }] })
  })

  it('fails if a node refuses what only the node can check', async () => {
    const refused = await run('config set n2 modules=[./gone.mjs] --wait')
    expect(refused).toMatchObject({
      code: 3,
      stdout: expect.stringMatching(/refused by 1 node: n2 .*gone.mjs/),
    })
    expect(await output('config undo')).toContain('made as change')
  })

  it('prints no control code of a value or of a refusal', async () => {
    await output('config set role=odd power.on=["a\\x9bb"]')
    expect(await output('config get role=odd power.on')).toBe('- "a\\u009bb"\n')
    const { code, stderr } = await run('config set n2 modules=["package:\\e[2J"]')
    expect([code, stderr]).toEqual([78, expect.stringContaining('has no package \\u001b[2J')])
  })

  it('applies its own export as no change, and names the line of a mistake', async () => {
    writeFileSync(join(folder, 'all.yaml'), await output('config export'))
    expect(await output('config apply @all.yaml')).toBe('nothing to change\n')
    writeFileSync(join(folder, 'all.yaml'), 'version: 1\ngroups:\n  web:\n    selcet: {role: web}\n')
    expect(await run('config apply @all.yaml')).toMatchObject({
      code: 78,
      stderr: expect.stringContaining('all.yaml:4:5'),
    })
  })

  it("keeps a second person's signature over exactly the proposed change", async () => {
    const line = 'config set all services.discard=true -m why'
    expect(await run(line)).toMatchObject({ code: 77, stderr: expect.stringContaining('node:c1 did not') })
    const approve = /config approve \w+/.exec(await output(line, 'alice'))![0]
    expect(await output('config proposals')).toContain('person:alice  set all, for 2 of 2 nodes: why')
    for (const person of ['alice', 'none']) expect((await run(approve, person)).code).toBe(77)
    const made = await output(`${approve} --wait`, 'bob')
    expect(made).toContain('applied by 2 nodes')

    const shown = await output(`config history --json --change ${/as change (\d+)/.exec(made)![1]}`)
    const {
      summary,
      message,
      edits,
      asker: requester,
      approval,
    }: PastChange = JSON.parse(shown).result.changes[0].record
    const { lines, proposedMs: atMs, approver } = approval!
    const content = canonicalText({
      kind: 'config',
      change: { summary, message, edits },
      lines,
      asker: requester,
      atMs,
    })
    const request = JSON.stringify({ id: createHash('sha256').update(content).digest('hex') })
    const { chain, signature } = approver.request!
    const certificate = new X509Certificate(Buffer.from(chain[0]!, 'base64'))
    const statement = statementOf(
      ANY_CENTRE.node,
      commandAction('config.approve', request),
      approver.request!,
    )
    expect(certificate.subject).toContain('CN=bob')
    expect(isSignatureOf(certificate.publicKey, 'request', statement, signature)).toBe(true)
  })
})
