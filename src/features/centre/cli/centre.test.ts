// @module-tag long
/** `putnext centre`, and the ways of commands to a centre. The centres are real; their nodes are bare links. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { runLine } from '../../../../test/support/cli/run-line.ts'
import { freePort } from '../../../../test/support/free-port.ts'
import { TestAuthority } from '../../../../test/support/trust.ts'
import { until } from '../../../../test/support/until.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'
import { FEATURES } from '../../../entry/features.ts'
import { kernelHost } from '../../../stack/kernel/host.ts'
import { openCentreLink } from '../service/client/link.ts'
import type { Report } from '../service/protocol/messages.ts'
import { NODE_PROBLEMS } from '../service/protocol/overview.ts'
import { groupProblems } from '../service/server/node-problems.ts'
import { formatStatus } from './centre.ts'

function machine() {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-centre-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const run = (line: string, env = {}, options = {}) =>
    runLine({ commands: COMMANDS, groups: GROUPS }, line.replaceAll('@', `${folder}/`), {
      env: { PUTNEXT_STATE_DIR: folder, ...env },
      ...options,
    })
  async function start(name: string, centre: object, more = {}): Promise<() => Promise<void>> {
    const services = { store: { directory: `${name}-data` }, centre }
    const file = { version: 1, name, arena: { size: '8MiB' }, services, ...more }
    writeFileSync(join(folder, `${name}.yaml`), JSON.stringify(file))
    const stopped = new AbortController()
    const ended = run(`node run @${name}.yaml`, {}, { signal: stopped.signal })
    const stop = async (): Promise<void> => {
      stopped.abort()
      await ended
    }
    onTestFinished(stop)
    await until(async () => (await run(`node status ${name}`)).code === 0)
    return stop
  }
  return { folder, run, start }
}

const REPORT: Report = {
  ...{ name: 'web1', life: 1, version: '1.0.0', address: '10.0.0.7', labels: { site: 'berlin' }, own: {} },
  ...{ seen: null, applied: null, packages: {}, pending: [], refused: null, serving: true },
  health: { problems: ['the disk\n\u001b[2Jis full'], calls: 0, errors: 0 },
}

describe('putnext centre', () => {
  it('finds the centre, shows troubles with exit code 3, and forgets an absent node', async () => {
    const { run, start } = machine()
    expect((await run('centre status')).stderr).toContain('no centre runs on this machine')
    const port = await freePort()
    const centre = { port, kernel: true, leaseMs: 600_000 }
    const stop = await start('c1', centre)
    expect(await run('centre status')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('all nodes are healthy'),
    })
    expect(await run('centre status --nodes 1')).toMatchObject({ code: 3 })

    await using host = kernelHost({})
    const link = openCentreLink(FEATURES, host, [`127.0.0.1:${port}`])
    await link.follow(REPORT, new AbortController().signal).finally(() => link.close())
    // A new centre counts the node as absent at once.
    await stop()
    await start('c1', centre)
    const byAddress = await run('centre status', { PUTNEXT_CENTRE: `127.0.0.1:${port}` })
    expect(byAddress.code).toBe(3)
    expect(byAddress.stdout).toMatch(/1 node: 0 present.*\n.*\n +1 {2}web1\n/)
    expect((await run('centre nodes site=berlin')).stdout).toMatch(/web1 +10.0.0.7 +1.0.0 +site=berlin/)
    expect((await run('centre nodes site=paris')).stdout).toBe('no nodes\n')
    expect((await run('centre forget web1 web2')).stderr).toContain('knows no node "web2"')
    expect((await run('centre forget web1')).stdout).toBe('forgot web1\n')

    await start('c2', {})
    expect((await run('centre status')).stderr).toContain('choose one with --centre: c1, c2')
    expect((await run('centre nodes --centre c1')).stdout).toBe('no nodes\n')
  })

  it('calls through a node as the person of the ticket, who signs each change', async () => {
    const { folder, run, start } = machine()
    const authority = new TestAuthority()
    const ticketOf = (name: string, groups: string[]) => {
      const { key, chain } = authority.issue(`person:${name}`, { groups })
      mkdirSync(join(folder, name))
      writeFileSync(join(folder, name, 'ticket.pem'), key + chain, { mode: 0o600 })
      writeFileSync(join(folder, name, 'root.crt'), authority.roots)
      return { PUTNEXT_TICKET_DIR: join(folder, name) }
    }
    const port = await freePort()
    const trust = authority.files(folder, 'c1', { names: ['127.0.0.1'] })
    await start('c1', { port, kernel: true }, { trust, audit: { directory: 'audit' } })

    expect((await run('centre forget web1', ticketOf('alice', ['root']))).stderr).toContain('knows no node')
    const log = (await run('audit show @audit')).stdout
    expect(log).toContain('person:alice (signed)  centre.change node="web1" command="centre.forget"')

    const bob = ticketOf('bob', ['shop'])
    expect(await run(`centre status --centre 127.0.0.1:${port}`, bob)).toMatchObject({ code: 77 })
    const local = await run('centre status', bob)
    expect(local.code).toBe(0)
    expect(local.stderr).toContain('calling as the node, since the centre refuses your ticket: the server ')

    // A centre without TLS has not refused the ticket.
    await start('c2', { port: await freePort(), kernel: true })
    expect(await run('centre status --centre c2', bob)).toMatchObject({ code: 0, stderr: '' })
  })

  it('writes NODE in a reason only if several nodes share it', () => {
    const reasonsOf = (...names: string[]): string[] =>
      groupProblems(
        names.map(name => ({
          ...{ ...REPORT, name, reportedMs: 0, isPresent: true },
          troubles: [{ trouble: 'refused', reason: `there is no file /srv/${name}/rules.nft` }],
        })),
      ).map(({ reason }) => reason)
    expect(reasonsOf('web1')).toEqual(['there is no file /srv/web1/rules.nft'])
    expect(reasonsOf('web1', 'web2')).toEqual(['there is no file /srv/NODE/rules.nft'])
  })

  it('keeps the status of 10,000 nodes with troubles of their own on one screen', () => {
    const nodes = Array.from({ length: 10_000 }, (_, n) => ({
      ...{ ...REPORT, name: `n${n}`, reportedMs: 0, isPresent: true },
      troubles: NODE_PROBLEMS.map(trouble => ({
        trouble,
        reason: ['refused', 'failing', 'pending'].includes(trouble) ? `${REPORT.health.problems} ${n}` : '',
      })),
    }))
    const counts = { activeForMs: 0, standbys: 0, nodes: 10_000, present: 10_000, healthy: 0 }
    const text = formatStatus({ centre: 'c1', ...counts, troubles: groupProblems(nodes), problems: [] })
    expect(text.split('\n').length).toBeLessThan(30)
    expect(text).toContain('9998  n2, n3, n4, n5, ...: 9998 other reasons')
    expect(text).not.toContain('\u001b')
  })
})
