/** The commands of the distributed layer. Data only: it imports no command's code. */

import type { CommandSpec } from '../../cli/command.ts'
import { AUDIT_COMMANDS } from './audit/audit-commands.ts'
import { BALANCER_COMMANDS } from './balancer/balancer-commands.ts'
import { BENCH_COMMANDS_BEFORE } from './bench/bench-commands.ts'
import { BOOT_COMMANDS } from './boot/boot-commands.ts'
import { AUTHORITY_COMMANDS } from './ca/authority-commands.ts'
import { CA_COMMANDS } from './ca/ca-commands.ts'
import { CENTRE_COMMANDS } from './centre/centre-commands.ts'
import { CLUSTER_COMMANDS } from './cluster/cluster-commands.ts'
import { CLUSTER_WORK_COMMANDS } from './cluster/cluster-work-commands.ts'
import { CONFIG_COMMANDS } from './config/config-commands.ts'
import { CONSOLE_COMMANDS } from './console/console-commands.ts'
import { COURSE_COMMANDS } from './course/course-commands.ts'
import { ELECTION_COMMANDS } from './election/election-commands.ts'
import { FS_COMMANDS } from './fs/fs-commands.ts'
import { JOB_COMMANDS } from './job/job-commands.ts'
import { JOURNAL_COMMANDS } from './journal/journal-commands.ts'
import { KV_COMMANDS } from './kv/kv-commands.ts'
import { LEASE_COMMANDS } from './lease/lease-commands.ts'
import { MAPREDUCE_COMMANDS } from './mapreduce/mapreduce-commands.ts'
import { SIGNING_COMMANDS } from './module/signing-commands.ts'
import { NAME_COMMANDS } from './name/name-commands.ts'
import { PEOPLE_COMMANDS } from './people/people-commands.ts'
import { RPC_COMMANDS } from './rpc/rpc-commands.ts'
import { RPCGEN_COMMANDS } from './rpcgen/rpcgen-commands.ts'
import { SERVICE_COMMANDS } from './service/service-commands.ts'
import { SIM_COMMANDS } from './sim/sim-commands.ts'
import { TLS_COMMANDS } from './tls/tls-commands.ts'
import { TXN_COMMANDS } from './txn/txn-commands.ts'
import { UPGRADE_PACK } from './upgrade/pack-command.ts'
import { ROLLOUT_COMMANDS } from './upgrade/rollout-commands.ts'

/** The lists, by the command of the core before which they stand. */
const BEFORE: Readonly<Record<string, readonly CommandSpec[]>> = {
  'node run': COURSE_COMMANDS,
  nc: [...BOOT_COMMANDS, ...CONSOLE_COMMANDS],
  'tcp script': [...SIGNING_COMMANDS, ...AUDIT_COMMANDS, ...RPC_COMMANDS, ...RPCGEN_COMMANDS, ...FS_COMMANDS],
  'bench udp': [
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
  ],
  ...BENCH_COMMANDS_BEFORE,
}

export const DISTRIBUTED_COMMANDS: readonly CommandSpec[] = Object.entries(BEFORE).flatMap(
  ([before, commands]) => commands.map(command => ({ ...command, before })),
)
