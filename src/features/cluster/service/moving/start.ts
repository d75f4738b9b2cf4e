/** Starts the user services that a node can run. */

import type { ClusterServiceContext } from '../../../../distributed/serving/cluster-service.ts'
import { lostLinkCheck } from '../../../../distributed/serving/served-address.ts'
import type { RunningService } from '../../../../node/services/declaration.ts'
import { names as naming } from '../../../naming/service/declaration.ts'
import { HostedService } from './hosted-service.ts'
import { ProgramFile } from './program-file.ts'

export interface ProgramConfig {
  readonly module: string
  /** Port to listen on. Default: any free port. */
  readonly port?: number | undefined
}

export type ProgramsConfig = Readonly<Record<string, ProgramConfig>>

/** @throws StackError `ERR_NOT_FOUND`, `ERR_BAD_CONFIG` */
export async function startPrograms(
  programs: ProgramsConfig,
  { host, find, importFile, forService, network, addresses }: ClusterServiceContext,
): Promise<RunningService> {
  const { options, running } = find(naming)!
  const context = {
    store: running.store,
    names: running.names,
    node: running.label,
    ttlMs: options.ttlMs,
    nodeHealth: lostLinkCheck(network, addresses),
  }
  const loaded: [name: string, port: number, file: ProgramFile][] = []
  for (const [name, { module, port }] of Object.entries(programs))
    loaded.push([name, port ?? 0, await ProgramFile.load(() => importFile(module))])
  const services = loaded.map(
    ([name, port, file]) =>
      new HostedService({
        ...context,
        name,
        port,
        module: file.module,
        latest: () => file.latest(),
        host: forService(name).host,
        onEvent: (...event) => host.runtime.event(...event),
      }),
  )
  return {
    health() {
      const problems = services.flatMap(service => service.health() ?? [])
      return problems.length === 0 ? null : problems.join('; ')
    },
    close: () => Promise.all(services.map(service => service.close())),
    abandon() {
      for (const service of services) service.abandon()
    },
  }
}
