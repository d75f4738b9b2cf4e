/** A node that runs programs for the members of its cluster. */
import { StackError } from '../base/errors.ts'
import { withPreload } from '../ipc/program/environment.ts'
import type { Disk } from '../machine/disk.ts'
import { HostDisk } from '../machine/host-disk.ts'
import type { SocketHost } from '../rpc/index.ts'
import { ADDRESSES } from '../service/jobs/jobs-types.ts'
import { JobServer } from '../service/jobs/server.ts'
import type { JobsConfig } from './config-jobs.ts'
import type { NodeConfig } from './config-schema.ts'
import { JobRunner } from './job-runner.ts'
import { type InterfacesView, ownAddress } from './live-addresses.ts'
import type { Network } from './network.ts'
import type { NodeMember } from './node-member.ts'
import { controlSocketPath, defaultPortPath, portPathBeside } from './state-dir.ts'

export interface JobsHost extends SocketHost {
  readonly name: string
  readonly config: NodeConfig
  readonly disk: Disk
  readonly network: Pick<Network, 'describe'>
  openPrograms(path: string): Promise<{ readonly path: string }>
}

/** The same share as that of its lease which one heartbeat is. */
const EARLY_HEARTBEATS = 1

export class NodeJobs {
  private readonly server: JobServer
  private readonly runner: JobRunner

  private constructor(server: JobServer, runner: JobRunner) {
    this.server = server
    this.runner = runner
  }

  /** @throws StackError */
  static async start(node: JobsHost, { member, store }: NodeMember, config: JobsConfig): Promise<NodeJobs> {
    if (!(node.disk instanceof HostDisk))
      throw new StackError('ERR_NOT_SUPPORTED', 'programs do not run in virtual time', {
        hint: 'run the lab in namespaces or in one process: --mode netns, --mode inproc',
      })
    const { cluster, heartbeatMs } = node.config.services.member!
    const { interfaces } = node.network.describe() as InterfacesView
    const addresses = interfaces.flatMap(one => one.addresses.map(prefix => prefix.split('/')[0]!))
    const place = { address: ownAddress(node) ?? '127.0.0.1', addresses: addresses.slice(0, ADDRESSES) }
    let runner!: JobRunner
    const server = await JobServer.start(node, {
      ...{ ...config, ...place, cluster, member, store },
      runner: (need, outputs) => {
        const earlyMs = heartbeatMs * EARLY_HEARTBEATS
        runner = new JobRunner({
          ...{ need, outputs, earlyMs, node: member.name },
          stackEnvironment: () => stackEnvironment(node),
        })
        return runner
      },
    })
    return new NodeJobs(server, runner)
  }

  async close(): Promise<void> {
    await this.server.close()
    this.runner.close()
  }

  /** As if the node's process died. */
  abandon(): void {
    this.runner.close()
  }
}

/** As `putnext run` gives it to a program. */
async function stackEnvironment(node: JobsHost): Promise<Record<string, string>> {
  const control = node.config.control ?? controlSocketPath(node.name)
  const port = control === false ? defaultPortPath(node.name) : portPathBeside(control)
  const { path } = await node.openPrograms(port)
  return {
    NODE_OPTIONS: withPreload(''),
    PUTNEXT_PORT: path,
    ...(control === false ? {} : { PUTNEXT_CONTROL: control }),
  }
}
