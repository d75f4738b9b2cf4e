/** A head and the machines m1, m2, ... on one LAN. They share one folder, and have an account for an ordinary user. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  chmodSync,
  chownSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { PACKAGE_ROOT } from '../../../src/stack/host/package-path.ts'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { missing } from '../../../src/stack/host/testing/requirements.ts'
import { cacheOfUser } from '../user-cache.ts'
import { SYSTEM_PATH, TestMachine } from './machine.ts'

export const ACCOUNTS = { root: 0, user: 41_071 } as const
export type TestAccount = keyof typeof ACCOUNTS

export interface ShellResult {
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
}

/** @returns why there can be no cluster with these programs here; empty if there can */
export function withoutCluster(...programs: readonly string[]): string {
  const lacks = ['unshare', 'nsenter', 'setpriv', 'ethtool', ...programs].filter(
    name => findProgram([name]) === null,
  )
  return missing('namespaces', 'ip') || (lacks.length === 0 ? '' : `no ${lacks.join(', ')}`)
}

const nameOf = (index: number): string => (index === 0 ? 'head' : `m${index}`)
const addressOf = (index: number): string => `198.51.100.${10 + index}`

/** With offloads, a veth passes 64 KiB at once, and hides every fault of the MTU. */
const plainWire = (device: string): string => `ethtool -K ${device} tx off tso off gso off >/dev/null`

export class TestCluster {
  /** Every machine sees it under this path, and every account may write to it. Commands start in it. */
  readonly folder = realpathSync(mkdtempSync(join(tmpdir(), 'putnext-cluster-')))
  /** Variables that every command on the head gets. */
  readonly environment: NodeJS.ProcessEnv = { NO_COLOR: '1' }
  /** The head, and then the machines. */
  readonly all: TestMachine[] = []
  /** The folders that every machine sees, even in /tmp. */
  readonly shared: string[]
  /** Root uses the clone's compile cache. */
  readonly caches = { root: '', user: cacheOfUser(ACCOUNTS.user) }

  private constructor(shared: readonly string[]) {
    this.shared = [this.folder, PACKAGE_ROOT, dirname(process.execPath), this.caches.user, ...shared]
  }

  get head(): TestMachine {
    return this.all[0]!
  }

  get machines(): TestMachine[] {
    return this.all.slice(1)
  }

  /** @param shared - further folders in /tmp that every machine sees */
  static async start(count = 3, shared: readonly string[] = []): Promise<TestCluster> {
    const cluster = new TestCluster(shared)
    try {
      cluster.writeFiles(count)
      for (let index = 0; index <= count; index++) await cluster.boot(index)
    } catch (error) {
      await cluster.stop()
      throw error
    }
    return cluster
  }

  homeOf(account: TestAccount): string {
    return join(this.folder, 'homes', account)
  }

  private writeFiles(count: number): void {
    chmodSync(this.folder, 0o1777)
    const write = (path: string, lines: readonly string[], mode = 0o644): void => {
      mkdirSync(dirname(join(this.folder, path)), { recursive: true })
      writeFileSync(join(this.folder, path), `${lines.join('\n')}\n`, { mode })
    }
    const accounts = Object.entries(ACCOUNTS) as [TestAccount, number][]
    const others = (file: string): string[] =>
      readFileSync(file, 'utf8')
        .split('\n')
        .filter(line => line !== '' && !(line.split(':')[0]! in ACCOUNTS))
    const users = accounts.map(([name, id]) => `${name}:*:${id}:${id}::${this.homeOf(name)}:/bin/sh`)
    write('etc/passwd', [...users, ...others('/etc/passwd')])
    write('etc/group', [...accounts.map(([name, id]) => `${name}:x:${id}:`), ...others('/etc/group')])
    write(
      'etc/shadow',
      accounts.map(([name]) => `${name}:*:::::::`),
    )
    const hosts = Array.from({ length: count + 1 }, (_, index) => `${addressOf(index)} ${nameOf(index)}`)
    write('etc/hosts', ['127.0.0.1 localhost', ...hosts])
    write(
      'bin/putnext',
      ['#!/bin/sh', `exec "${process.execPath}" "${PACKAGE_ROOT}dist/cli/main.js" "$@"`],
      0o755,
    )
    for (const [name, id] of accounts) {
      mkdirSync(this.homeOf(name), { recursive: true })
      chownSync(this.homeOf(name), id, id)
    }
  }

  /** Starts a machine, or starts it again after it has lost power. The head's `eth0` is the switch of the LAN. */
  async boot(index: number): Promise<TestMachine> {
    const machine = await TestMachine.boot(
      nameOf(index),
      addressOf(index),
      join(this.folder, 'etc'),
      this.shared,
    )
    this.all[index] = machine
    if (index === 0) machine.sh('ip link add eth0 type bridge')
    else {
      const port = `port${machine.pid}`
      const cable = `ip link add ${port} up master eth0 type veth peer name eth0 netns ${machine.pid}`
      // Only the head's network is entered, because the head cannot see the other machine's process.
      execFileSync(
        'nsenter',
        [`--target=${this.head.pid}`, '--net', 'sh', '-ec', `${cable}; ${plainWire(port)}`],
        {
          env: { PATH: SYSTEM_PATH },
        },
      )
    }
    machine.sh(`ip address add ${machine.address}/24 dev eth0; ip link set eth0 up; ${plainWire('eth0')}`)
    return machine
  }

  /** @returns the arguments with which nsenter(1) runs a shell command on the head, as after a login */
  login(account: TestAccount, command: string): string[] {
    const id = ACCOUNTS[account]
    const system = account === 'root' ? SYSTEM_PATH : '/usr/local/bin:/usr/bin:/bin'
    const path = [join(this.folder, 'bin'), dirname(process.execPath), system].join(':')
    const expected = { PUTNEXT_EXPECT: process.env['PUTNEXT_EXPECT'] ?? '' }
    const variables = {
      PATH: path,
      HOME: this.homeOf(account),
      USER: account,
      NODE_COMPILE_CACHE: this.caches[account],
      ...expected,
      ...this.environment,
    }
    const env = ['env', '-i', ...Object.entries(variables).map(([name, value]) => `${name}=${value}`)]
    const become = ['setpriv', `--reuid=${id}`, `--regid=${id}`, '--clear-groups']
    return this.head.enter([...become, ...env, 'sh', '-c', command], this.folder)
  }

  /** Runs a shell command on the head. */
  async run(account: TestAccount, command: string): Promise<ShellResult> {
    const shell = spawn('nsenter', this.login(account, command), { stdio: ['ignore', 'pipe', 'pipe'] })
    const [stdout, stderr] = await Promise.all([text(shell.stdout), text(shell.stderr), once(shell, 'exit')])
    return { code: shell.exitCode, stdout, stderr }
  }

  async stop(): Promise<void> {
    for (const machine of this.all.toReversed()) await machine.losePower()
    rmSync(this.folder, { recursive: true, force: true })
  }
}
