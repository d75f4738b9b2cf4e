/** Starts the part of a node that runs programs for the members of its cluster. */

import type { ClusterServiceContext } from '../../../../distributed/serving/cluster-service.ts'
import type { RunningService } from '../../../../node/services/declaration.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { HostDisk } from '../../../../stack/machine/disk.ts'
import { ALL_HOSTS, type Callers } from '../../../../stack/socket/caller-gate.ts'
import { member as membership } from '../member/declaration.ts'
import { ADDRESSES } from './jobs-types.ts'
import { JobRunner } from './runner.ts'
import { JobServer } from './server.ts'

/** The resources that a node offers to the jobs of its cluster. */
export interface JobsConfig {
  readonly directory: string
  readonly cpus: number
  /** Memory offered to jobs, in bytes. */
  readonly memory: number
  readonly filesBytes: number
  readonly submitters: readonly string[]
  readonly port: number
  readonly from?: Callers | undefined
}

/** @throws StackError */
export async function startJobs(config: JobsConfig, context: ClusterServiceContext): Promise<RunningService> {
  if (!(context.disk instanceof HostDisk))
    throw new StackError('ERR_NOT_SUPPORTED', 'programs do not run in virtual time', {
      hint: 'run the lab in namespaces or in one process: --mode netns, --mode inproc',
    })
  const { options, running } = context.find(membership)!
  const { member, store } = running
  const { interfaces } = context.network.describe() as { interfaces: { addresses: string[] }[] }
  const addresses = interfaces.flatMap(one => one.addresses.map(prefix => prefix.split('/')[0]!))
  const endpoint = { address: context.address() ?? '127.0.0.1', addresses: addresses.slice(0, ADDRESSES) }
  const { from = [] } = config
  let runner: JobRunner | undefined
  const server = await JobServer.start(context.host, {
    ...config,
    ...endpoint,
    submitters: from === 'anyone' ? ALL_HOSTS : [...config.submitters, ...from],
    directory: context.path(config.directory),
    cluster: options.cluster,
    member,
    store,
    runner: (need, outputs) => {
      // Programs end one heartbeat before the member's lease does.
      const earlyMs = options.heartbeatMs
      runner = new JobRunner({
        ensureFile: need,
        outputs,
        earlyMs,
        signedCode: context.signedCode ?? null,
        node: member.name,
        stackEnvironment: context.programEnvironment,
        hasKernelAbove: context.hasKernelAbove?.() ?? false,
      })
      return runner
    },
  }).catch(error => {
    runner?.close()
    throw error
  })
  return {
    health: () => (server.fault === null ? null : `it takes no tasks: ${server.fault}`),
    close: () => server.close().finally(() => runner?.close()),
    abandon: () => runner?.close(),
  }
}
