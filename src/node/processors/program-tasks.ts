/** The tasks with which the first processor has the others run services and programs. */

import { installProcessLog } from '../../stack/host/process/process-log.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { callTallies } from '../../stack/transport/call-tally.ts'
import { setPortClaims } from '../../stack/transport/port-claims.ts'
import type { NodeConfig } from '../config/config.ts'
import { type Features, hooksOf } from '../features.ts'
import type { RunningServices, ServicesHealth } from '../running/running-services.ts'
import { securityOf } from '../security.ts'
import { type Processors, processorTask } from '../tasks/tasks.ts'
import { exitAsProcess } from './as-process.ts'
import { PortTable } from './port-table.ts'

/** The parts of a node that run programs. */
export interface ProgramNode {
  readonly features: Features
  config: NodeConfig
  readonly runtime: Runtime
  readonly processors: Processors | null
  readonly services: RunningServices
  openPrograms(path: string): Promise<unknown>
  findName(name: string, family?: 0 | 4 | 6): Promise<readonly string[] | null>
}

export interface ProcessorHooks {
  /** Registers its handlers of tasks on each processor but the first, before that one has links. */
  joinProcessor?(node: ProgramNode): void
}

/** Time between two checks of the health of the services of a node that counts its calls, in ms. */
const HEALTH_MS = 250

export const SHARE_PORTS = processorTask<SharedArrayBuffer>('programs.ports')
/** Stops all services but these. */
export const KEEP_SERVICES = processorTask<readonly string[]>('programs.keep')
export const RUN_SERVICES = processorTask<
  { readonly keys: readonly string[]; readonly config: NodeConfig },
  ServicesHealth
>('programs.run')
export const OPEN_PORT = processorTask<string>('programs.open-port')

/** Tasks of the first processor. */
export const REPORT_HEALTH = processorTask<ServicesHealth>('programs.health')
export const END_PROCESS = processorTask<number>('programs.exit')
export const FIND_NAME = processorTask<[name: string, family: 0 | 4 | 6], readonly string[] | null>(
  'programs.find-name',
)
export const SHARE_ENDED = processorTask<string>('programs.share-ended')

export function servePrograms(node: ProgramNode): void {
  const { runtime, services } = node
  const processors = node.processors!
  services.keys = []
  processors.handle(SHARE_PORTS, memory => setPortClaims(runtime, new PortTable(memory, processors.index)))
  for (const feature of hooksOf<ProcessorHooks>(node.features)) feature.joinProcessor?.(node)
  processors.handle(KEEP_SERVICES, keys => services.keepOnly(keys))
  processors.handle(RUN_SERVICES, async ({ keys, config }) => {
    node.config = config
    await securityOf(node.features)?.followCredentials(node)
    services.keys = keys
    await services.change()
    return healthOf(node)
  })
  processors.handle(OPEN_PORT, async path => void (await node.openPrograms(path)))
  if (callTallies.has(runtime)) reportHealth(node, processors)
  // Only the first processor knows the name servers that DHCP and routers have given.
  node.findName = (name, family = 0) => processors.call(0, FIND_NAME, [name, family]).catch(() => null)
  installProcessLog()
  exitAsProcess(code => void processors.call(0, END_PROCESS, code).catch(() => {}))
}

function healthOf({ runtime, services }: ProgramNode): ServicesHealth {
  const { calls, errors, ...own } = services.health()
  const ofServers = callTallies.get(runtime)?.sum ?? { calls: 0, errors: 0 }
  const faults = runtime.counters['module-faults']
  own.services.push(...(callTallies.get(runtime)?.programs ?? []))
  return { ...own, calls: calls + ofServers.calls + faults, errors: errors + ofServers.errors + faults }
}

/** The first processor needs the answer at once when it writes a report, so changes are sent unasked. */
function reportHealth(node: ProgramNode, processors: Processors): void {
  let last = ''
  const timer = setInterval(() => {
    const health = healthOf(node)
    if (JSON.stringify(health) !== last) processors.call(0, REPORT_HEALTH, health).catch(() => {})
    last = JSON.stringify(health)
  }, HEALTH_MS).unref()
  node.runtime.ends.add(() => clearInterval(timer))
}
