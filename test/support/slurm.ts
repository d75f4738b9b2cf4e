/** A Slurm cluster of this machine alone: everything of it is in one folder, and it listens on the loopback interface. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { freePort } from './free-port.ts'
import { until } from './until.ts'

const PROGRAMS = ['munged', 'slurmctld', 'slurmd', 'sbatch', 'sinfo']

/** Why there can be none here; empty if there can. */
export function withoutSlurm(): string {
  if (process.getuid?.() !== 0) return 'not root'
  const lacks = PROGRAMS.filter(name => findProgram([name]) === null)
  return lacks.length === 0 ? '' : `no ${lacks.join(', ')}`
}

export class Slurm {
  readonly environment: NodeJS.ProcessEnv
  /** In the order of their start. */
  private readonly daemons: ChildProcess[] = []

  private constructor(configuration: string) {
    this.environment = { SLURM_CONF: configuration }
  }

  /** @param folder - of nobody else; it has to be removed afterwards */
  static async start(folder: string): Promise<Slurm> {
    const at = (name: string): string => join(folder, name)
    const name = hostname().split('.')[0]!
    for (const directory of ['state', 'spool']) mkdirSync(at(directory))
    writeFileSync(at('key'), randomBytes(1_024), { mode: 0o400 })
    writeFileSync(
      at('slurm.conf'),
      `ClusterName=test
SlurmctldHost=${name}(127.0.0.1)
SlurmctldPort=${await freePort()}
SlurmdPort=${await freePort()}
CommunicationParameters=NoCtldInAddrAny,NoInAddrAny
AuthInfo=socket=${at('munge')}
SlurmUser=root
StateSaveLocation=${at('state')}
SlurmdSpoolDir=${at('spool')}
SlurmctldPidFile=${at('slurmctld.pid')}
SlurmdPidFile=${at('slurmd.pid')}
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
SelectType=select/cons_tres
SelectTypeParameters=CR_Core
MpiDefault=none
SchedulerParameters=sched_interval=1,batch_sched_delay=0
NodeName=${name} NodeAddr=127.0.0.1 CPUs=2 State=UNKNOWN
PartitionName=main Nodes=ALL Default=YES State=UP
`,
    )
    const slurm = new Slurm(at('slurm.conf'))
    const files = ['pid', 'log', 'seed'].map(what => `--${what}-file=${at(`munge.${what}`)}`)
    const keys = [`--socket=${at('munge')}`, `--key-file=${at('key')}`]
    try {
      slurm.begin('munged', ['--force', '--foreground', ...keys, ...files])
      await until(() => spawnSync('munge', ['-n', '-S', at('munge')]).status === 0, 'munge')
      slurm.begin('slurmctld', ['-D', '-i'])
      slurm.begin('slurmd', ['-D', '-N', name])
      await until(() => slurm.run('sinfo', ['--noheader', '--format=%T']) === 'idle\n', 'the node of Slurm')
    } catch (error) {
      await slurm.stop()
      throw error
    }
    return slurm
  }

  private run(program: string, args: readonly string[]): string {
    return spawnSync(program, args, { env: { ...process.env, ...this.environment }, encoding: 'utf8' }).stdout
  }

  private begin(program: string, args: readonly string[]): void {
    const env = { ...process.env, ...this.environment }
    const daemon = spawn(findProgram([program])!, args, { env, stdio: 'ignore' })
    daemon.on('error', () => {})
    this.daemons.push(daemon)
  }

  async stop(): Promise<void> {
    for (const daemon of this.daemons.toReversed()) {
      if (daemon.exitCode !== null || daemon.signalCode !== null) continue
      const ended = once(daemon, 'exit')
      daemon.kill()
      await ended
    }
  }
}
