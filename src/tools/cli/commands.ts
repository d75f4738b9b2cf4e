/** The table of all commands, in help order. Data only: it imports no command implementations. */

import { AUDIT_COMMANDS } from '../distributed/cli/audit/audit-commands.ts'
import { BALANCER_COMMANDS } from '../distributed/cli/balancer/balancer-commands.ts'
import { BOOT_COMMANDS } from '../distributed/cli/boot/boot-commands.ts'
import { AUTHORITY_COMMANDS } from '../distributed/cli/ca/authority-commands.ts'
import { CA_COMMANDS } from '../distributed/cli/ca/ca-commands.ts'
import { CENTRE_COMMANDS } from '../distributed/cli/centre/centre-commands.ts'
import { CLUSTER_COMMANDS } from '../distributed/cli/cluster/cluster-commands.ts'
import { CLUSTER_WORK_COMMANDS } from '../distributed/cli/cluster/cluster-work-commands.ts'
import { CONFIG_COMMANDS } from '../distributed/cli/config/config-commands.ts'
import { CONSOLE_COMMANDS } from '../distributed/cli/console/console-commands.ts'
import { COURSE_COMMANDS } from '../distributed/cli/course/course-commands.ts'
import { ELECTION_COMMANDS } from '../distributed/cli/election/election-commands.ts'
import { FS_COMMANDS } from '../distributed/cli/fs/fs-commands.ts'
import { JOB_COMMANDS } from '../distributed/cli/job/job-commands.ts'
import { JOURNAL_COMMANDS } from '../distributed/cli/journal/journal-commands.ts'
import { KV_COMMANDS } from '../distributed/cli/kv/kv-commands.ts'
import { LEASE_COMMANDS } from '../distributed/cli/lease/lease-commands.ts'
import { MAPREDUCE_COMMANDS, MAPREDUCE_INTERNAL } from '../distributed/cli/mapreduce/mapreduce-commands.ts'
import { NAME_COMMANDS } from '../distributed/cli/name/name-commands.ts'
import { PEOPLE_COMMANDS } from '../distributed/cli/people/people-commands.ts'
import { RPC_COMMANDS } from '../distributed/cli/rpc/rpc-commands.ts'
import { RPCGEN_COMMANDS } from '../distributed/cli/rpcgen/rpcgen-commands.ts'
import { SERVICE_COMMANDS } from '../distributed/cli/service/service-commands.ts'
import { TLS_COMMANDS } from '../distributed/cli/tls/tls-commands.ts'
import { TXN_COMMANDS } from '../distributed/cli/txn/txn-commands.ts'
import { UPGRADE_PACK } from '../distributed/cli/upgrade/pack-command.ts'
import { ROLLOUT_COMMANDS } from '../distributed/cli/upgrade/rollout-commands.ts'
import { BENCH_COMMANDS } from './bench/bench-commands.ts'
import { BENCH_REPORT_COMMANDS } from './bench/bench-report-commands.ts'
import type { CommandSpec, GroupSpec } from './command.ts'
import { SHELLS, type Shell } from './completion.ts'
import { DOCTOR_COMMANDS, DOCTOR_PROBE } from './doctor/doctor-commands.ts'
import { UsageError } from './exit-codes.ts'
import { FILTER_COMMANDS } from './filter/filter-commands.ts'
import { LAB_COMMANDS } from './lab/lab-commands.ts'
import { MODULE_COMMANDS } from './module/module-commands.ts'
import { NODE_COMMANDS } from './node/node-commands.ts'
import { RUN_COMMANDS } from './run/run-commands.ts'
import { SIM_COMMANDS } from './sim/sim-commands.ts'
import { TCP_COMMANDS } from './tcp/tcp-commands.ts'
import { TRAFFIC_COMMANDS } from './traffic/traffic-commands.ts'
import { VIEW_COMMANDS } from './view/view-commands.ts'
import { WG_COMMANDS } from './wg/wg-commands.ts'

const completion: CommandSpec = {
  name: 'completion',
  summary: 'print a completion script for a shell',
  arguments: [{ name: 'SHELL', summary: SHELLS.join(', ') }],
  examples: [
    { command: 'completion bash > /etc/bash_completion.d/putnext', text: 'for all users' },
    { command: 'completion fish > ~/.config/fish/completions/putnext.fish', text: 'for yourself' },
  ],
  load: async () => {
    const { completionScript } = await import('./completion.ts')
    return async ({ args, out }) => {
      const shell = args.required('SHELL')
      if (!SHELLS.includes(shell as Shell))
        throw new UsageError(`no completion for "${shell}"`, `known: ${SHELLS.join(', ')}`)
      const script = completionScript(shell as Shell, COMMANDS)
      out.report({ shell, script }, script.trimEnd())
    }
  },
}

/** Lists names for shell completion. */
const names: CommandSpec = {
  name: 'names',
  summary: 'names of the nodes or labs that run',
  arguments: [{ name: 'KIND', summary: 'nodes, lab-nodes or labs' }],
  examples: [{ command: 'names nodes', text: 'a line each' }],
  load: async () => (await import('./names.ts')).names,
}

export const COMMANDS: readonly CommandSpec[] = [
  ...LAB_COMMANDS,
  ...VIEW_COMMANDS,
  ...COURSE_COMMANDS,
  ...NODE_COMMANDS,
  ...BOOT_COMMANDS,
  ...CONSOLE_COMMANDS,
  ...TRAFFIC_COMMANDS,
  ...FILTER_COMMANDS,
  ...RUN_COMMANDS,
  ...WG_COMMANDS,
  ...MODULE_COMMANDS,
  ...AUDIT_COMMANDS,
  ...RPC_COMMANDS,
  ...RPCGEN_COMMANDS,
  ...FS_COMMANDS,
  ...TCP_COMMANDS,
  ...SIM_COMMANDS,
  ...KV_COMMANDS,
  ...PEOPLE_COMMANDS,
  ...CLUSTER_COMMANDS,
  ...CLUSTER_WORK_COMMANDS,
  ...CENTRE_COMMANDS,
  ...CONFIG_COMMANDS,
  UPGRADE_PACK,
  ...ROLLOUT_COMMANDS,
  ...JOB_COMMANDS,
  ...MAPREDUCE_COMMANDS,
  ...SERVICE_COMMANDS,
  ...LEASE_COMMANDS,
  ...NAME_COMMANDS,
  ...TXN_COMMANDS,
  ...ELECTION_COMMANDS,
  ...BALANCER_COMMANDS,
  ...JOURNAL_COMMANDS,
  ...CA_COMMANDS,
  ...AUTHORITY_COMMANDS,
  ...TLS_COMMANDS,
  ...BENCH_COMMANDS,
  ...BENCH_REPORT_COMMANDS,
  ...DOCTOR_COMMANDS,
  completion,
]

export const GROUPS: readonly GroupSpec[] = COMMANDS.flatMap(({ name, groupSummary: summary }) =>
  summary === undefined ? [] : { name: name.split(' ')[0]!, summary },
)

/** Commands that only other commands use: not in help, completion or the manual. */
export const INTERNAL_COMMANDS: readonly CommandSpec[] = [DOCTOR_PROBE, names, ...MAPREDUCE_INTERNAL]
