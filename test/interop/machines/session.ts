/** A user at the head of a test cluster, with one engine. */
import { existsSync } from 'node:fs'
import { expect } from 'vitest'
import { missing } from '../../../src/stack/host/testing/requirements.ts'
import { eventually } from '../../support/eventually.ts'
import {
  ACCOUNTS,
  type ShellResult,
  type TestAccount,
  TestCluster,
  withoutCluster,
} from '../../support/machines/cluster.ts'
import { inventoryOf } from '../../support/machines/leftovers.ts'
import { startSlurm, withoutSlurm } from '../../support/machines/slurm.ts'
import { startSshd, withoutSshd } from '../../support/machines/sshd.ts'
import { until } from '../../support/until.ts'
import { MAIN } from '../guide/shell.ts'

const ENGINES = {
  ssh: { start: startSshd, without: withoutSshd, flags: '--on ssh:m1,m2,m3' },
  slurm: { start: startSlurm, without: withoutSlurm, flags: '--on slurm --machines 3' },
}
export type TestEngine = keyof typeof ENGINES

/** @returns why the engine cannot be tested here; empty if it can */
export const withoutEngine = (engine: TestEngine): string =>
  ENGINES[engine].without() ||
  withoutCluster('nc', 'socat', 'tcpdump', 'nft', 'ping') ||
  missing('shim') ||
  (existsSync(MAIN) ? '' : 'dist is not built')

interface PingRow {
  readonly from: string
  readonly to: string
  readonly address: string
  readonly isReached: boolean
}

export class HeadSession {
  readonly cluster: TestCluster
  /** The folder of the account's labs on the head. */
  readonly state: string
  private readonly engine: TestEngine
  private readonly account: TestAccount
  private readonly before: Set<string>

  private constructor(cluster: TestCluster, engine: TestEngine, account: TestAccount) {
    this.cluster = cluster
    this.engine = engine
    this.account = account
    this.state = account === 'root' ? '/run/putnext' : `/tmp/putnext-${ACCOUNTS[account]}`
    // A lab on one machine leaves this empty folder too.
    this.before = new Set([...this.inventory(), `head: folder ${this.state}`])
  }

  static async start(engine: TestEngine, account: TestAccount): Promise<HeadSession> {
    const cluster = await TestCluster.start()
    try {
      await ENGINES[engine].start(cluster)
    } catch (error) {
      await cluster.stop()
      throw error
    }
    return new HeadSession(cluster, engine, account)
  }

  run(command: string): Promise<ShellResult> {
    return this.cluster.run(this.account, command)
  }

  /** Runs a shell command that must succeed. @returns its standard output */
  async sh(command: string): Promise<string> {
    const { code, stdout, stderr } = await this.run(`set -e; ${command}`)
    expect(code, `${command}\n${stdout}${stderr}`).toBe(0)
    return stdout
  }

  /** Runs a shell script in a node's namespace. */
  exec(node: string, script: string): Promise<string> {
    return this.sh(`putnext lab exec ${node} -- sh -e <<'END'\n${script}\nEND`)
  }

  /** @returns the result of `putnext WORDS --json`, whatever the exit code */
  async json<T>(words: string): Promise<T> {
    const { stdout, stderr } = await this.run(`putnext ${words} --json`)
    const { result } = JSON.parse(stdout)
    expect(result, `${words}\n${stdout}${stderr}`).toBeTruthy()
    return result
  }

  /** Starts a lab on the three machines. The default silence is long, because a busy machine is not a dead one. */
  up(words: string, silence = '120s'): Promise<ShellResult> {
    return this.run(`putnext lab up ${words} ${ENGINES[this.engine].flags} --silence ${silence}`)
  }

  /** @returns the rows of `lab ping`, without their times */
  async reach(lab: string): Promise<PingRow[]> {
    const { results } = await this.json<{ results: PingRow[] }>(`lab ping ${lab}`)
    return results.map(({ from, to, address, isReached }) => ({ from, to, address, isReached }))
  }

  private inventory(): string[] {
    const { all, shared } = this.cluster
    const ignored = [...shared, '/run/slurmctld', '/run/slurmd', '/run/mount']
    return all.filter(({ isOn }) => isOn).flatMap(machine => inventoryOf(machine, ignored))
  }

  /** @returns everything on the running machines that was not there before the first command */
  leftovers(): string[] {
    return this.inventory().filter(line => !this.before.has(line))
  }

  /** Waits until only the note and the logs of a lab that has ended by itself are left. */
  untilEnded(lab: string): Promise<void> {
    return this.untilClean([`head: file ${this.state}/.ended-${lab}`], `${this.state}/.logs-${lab}`)
  }

  /** Waits until only `allowed` and the head's folder `logs` are left, on the machines and in Slurm's queue. */
  async untilClean(allowed: readonly string[] = [], logs?: string): Promise<void> {
    const isLog = (line: string): boolean =>
      logs !== undefined && line.startsWith('head:') && line.includes(logs)
    await eventually(() => this.leftovers().filter(line => !isLog(line))).toEqual(allowed)
    if (this.engine !== 'slurm') return
    await until(
      async () => (await this.sh('squeue --noheader --states=pending,running')) === '',
      'an empty queue',
    )
  }
}
