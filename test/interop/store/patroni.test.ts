/** Patroni keeps in our store which of its PostgreSQL servers is the primary. It takes the store for an etcd, and goes on when the leader of the store dies. */
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { chownSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { until } from '../../support/until.ts'
import { MAIN, readerEnvironment } from '../guide/shell.ts'

const VERSIONS = '/usr/lib/postgresql'
/** Where Debian has the server's programs. */
const BIN = existsSync(VERSIONS)
  ? readdirSync(VERSIONS)
      .map(version => join(VERSIONS, version, 'bin'))
      .find(folder => existsSync(join(folder, 'postgres')))
  : undefined
/** PostgreSQL does not run as root. */
const [, , UID, GID] = (
  readFileSync('/etc/passwd', 'utf8')
    .split('\n')
    .find(line => line.startsWith('postgres:')) ?? ''
).split(':')

const reason =
  missing('shim', 'namespaces', 'tun', 'ip') ||
  (existsSync(MAIN) ? '' : 'dist is not built') ||
  (findProgram(['patroni']) === null ? 'there is no patroni' : '') ||
  (BIN === undefined || UID === undefined ? 'there is no PostgreSQL' : '') ||
  (process.getuid?.() === 0 ? '' : 'PostgreSQL needs a user of its own')

const LAB = `version: 1
name: patroni
mode: netns
defaults: { node: { services: { store: { directory: data, replicated: true, electionMs: 1000 }, etcd: true } } }
nodes: { n1, n2, n3, host: { kind: linux, services: [] } }
links: [n1 -- n2, n2 -- n3, n3 -- n1, host -- n1, host -- n2, host -- n3]
`

interface Server {
  readonly name: string
  readonly role: string
  readonly state: string
}

describe.skipIf(reason !== '')(titleWithSkipReason('Patroni and three nodes', reason), () => {
  const directory = mkdtempSync(join(tmpdir(), 'putnext-patroni-'))
  const folder = mkdtempSync(join(tmpdir(), 'putnext-postgres-'))
  const env = readerEnvironment(directory)
  const started = new Map<string, ChildProcess>()
  const putnext = (...words: readonly string[]): string =>
    execFileSync(process.execPath, [MAIN, ...words], {
      env,
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'pipe'],
    })

  const PORTS: Readonly<Record<string, number>> = { first: 5_433, second: 5_434 }
  const webOf = (name: string): string => `127.0.0.1:${PORTS[name]! + 3_000}`

  function start(name: string): void {
    const place = `127.0.0.1:${PORTS[name]}`
    const trusted = ['local all', 'host all', 'host replication'].map(
      line => `${line} all ${line.startsWith('host') ? '127.0.0.1/32 ' : ''}trust`,
    )
    const config = {
      scope: 'test',
      name,
      restapi: { listen: webOf(name), connect_address: webOf(name) },
      etcd3: { hosts: [1, 2, 3].map(member => `10.77.${member}.2:2379`) },
      bootstrap: { dcs: { loop_wait: 1 }, initdb: [{ auth: 'trust' }, 'no-sync'] },
      postgresql: {
        ...{ listen: place, connect_address: place, bin_dir: BIN, pg_hba: trusted },
        ...{ data_dir: join(folder, name), pgpass: join(folder, `${name}.pass`) },
        authentication: { superuser: { username: 'postgres' }, replication: { username: 'replicator' } },
        parameters: { unix_socket_directories: folder, fsync: 'off', shared_buffers: '16MB' },
      },
    }
    const file = join(folder, `${name}.yaml`)
    // JSON is YAML, too.
    writeFileSync(file, JSON.stringify(config))
    const user = ['setpriv', `--reuid=${UID}`, `--regid=${GID}`, '--clear-groups']
    const words = ['netns', 'exec', 'patroni-host', ...user, 'patroni', file]
    started.set(name, spawn('ip', words, { cwd: folder, env, stdio: 'ignore' }))
  }

  /** It ends its server before it ends. */
  async function stop(name: string): Promise<void> {
    const child = started.get(name)
    started.delete(name)
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return
    child.kill('SIGTERM')
    const timer = setTimeout(() => child.kill('SIGKILL'), 15_000)
    await once(child, 'exit')
    clearTimeout(timer)
  }

  /** What one of them finds in the store. */
  function servers(name: string): readonly Server[] {
    const words = ['netns', 'exec', 'patroni-host', 'curl', '-s', '-m', '5', `http://${webOf(name)}/cluster`]
    const { stdout } = spawnSync('ip', words, { env, encoding: 'utf8' })
    try {
      return (JSON.parse(stdout) as { readonly members?: readonly Server[] }).members ?? []
    } catch {
      return []
    }
  }
  const is = (name: string, role: string) => (): boolean =>
    servers(name).some(one => one.name === name && one.role === role && one.state === 'running')

  beforeAll(() => {
    chownSync(folder, Number(UID), Number(GID))
    writeFileSync(join(directory, 'patroni.yaml'), LAB)
    putnext('lab', 'up', join(directory, 'patroni.yaml'))
    putnext('cluster', 'found', 'n1', 'n2', 'n3')
  })
  afterAll(async () => {
    await Promise.all([...started.keys()].map(stop))
    // Those of a Patroni that was killed.
    for (const name of Object.keys(PORTS)) {
      const file = join(folder, name, 'postmaster.pid')
      if (existsSync(file)) process.kill(Number(readFileSync(file, 'utf8').split('\n', 1)[0]), 'SIGQUIT')
    }
    spawnSync(process.execPath, [MAIN, 'lab', 'down', 'patroni'], { env, stdio: 'ignore' })
    for (const one of [directory, folder]) rmSync(one, { recursive: true, force: true })
  })

  it('a primary is elected, and a replica follows it', async () => {
    start('first')
    await until(is('first', 'leader'), 'a primary')
    start('second')
    await until(is('second', 'replica'), 'a replica')
  })

  it('the leader of the store is killed: when the primary ends, the replica takes its place', async () => {
    const [, leader] = /^(n\d) .* leads$/m.exec(putnext('cluster', 'members', 'n1'))!
    putnext('lab', 'fault', 'kill', leader!)
    await stop('first')
    await until(is('second', 'leader'), 'another primary')
    expect(servers('second').filter(({ role }) => role === 'leader')).toHaveLength(1)
  })
})
