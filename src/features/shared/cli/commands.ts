/** The commands of the distributed layer. Data only: it imports no command's code. */

import type { CommandSpec } from '../../../tools/cli/command.ts'
import { AUDIT_COMMANDS } from '../../audit/cli/audit-commands.ts'
import { BALANCER_COMMANDS } from '../../balancer/cli/balancer-commands.ts'
import { BOOT_COMMANDS } from '../../boot/cli/boot-commands.ts'
import { CENTRE_COMMANDS } from '../../centre/cli/centre-commands.ts'
import { CONFIG_COMMANDS } from '../../centre/cli/config/config-commands.ts'
import { UPGRADE_PACK } from '../../centre/cli/upgrade/pack-command.ts'
import { ROLLOUT_COMMANDS } from '../../centre/cli/upgrade/rollout-commands.ts'
import { CLUSTER_COMMANDS } from '../../cluster/cli/cluster-commands.ts'
import { CLUSTER_WORK_COMMANDS } from '../../cluster/cli/cluster-work-commands.ts'
import { JOB_COMMANDS } from '../../cluster/cli/job/job-commands.ts'
import { MAPREDUCE_COMMANDS } from '../../cluster/cli/mapreduce/mapreduce-commands.ts'
import { SERVICE_COMMANDS } from '../../cluster/cli/service/service-commands.ts'
import { CONSOLE_COMMANDS } from '../../console/cli/console-commands.ts'
import { COURSE_COMMANDS } from '../../lecture/cli/course/course-commands.ts'
import { ELECTION_COMMANDS } from '../../lecture/cli/election/election-commands.ts'
import { NAME_COMMANDS } from '../../naming/cli/name-commands.ts'
import { FS_COMMANDS } from '../../nfs/cli/fs-commands.ts'
import { RPC_COMMANDS } from '../../rpc/cli/rpc-commands.ts'
import { RPCGEN_COMMANDS } from '../../rpc/cli/rpcgen-commands.ts'
import { JOURNAL_COMMANDS } from '../../store/cli/journal/journal-commands.ts'
import { KV_COMMANDS } from '../../store/cli/kv/kv-commands.ts'
import { LEASE_COMMANDS } from '../../store/cli/lease/lease-commands.ts'
import { SIM_COMMANDS } from '../../store/cli/sim/sim-commands.ts'
import { TXN_COMMANDS } from '../../store/cli/txn/txn-commands.ts'
import { AUTHORITY_COMMANDS } from '../../trust/cli/ca/authority-commands.ts'
import { CA_COMMANDS } from '../../trust/cli/ca/ca-commands.ts'
import { SIGNING_COMMANDS } from '../../trust/cli/module/signing-commands.ts'
import { PEOPLE_COMMANDS } from '../../trust/cli/people/people-commands.ts'
import { TLS_COMMANDS } from '../../trust/cli/tls/tls-commands.ts'
import { BENCH_COMMANDS_BEFORE } from './bench-commands.ts'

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
