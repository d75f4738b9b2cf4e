/** The first processor's part in services that run on several: it decides which run where, and keeps them in step. */

import { unlessAborted } from '../../stack/base/delay.ts'
import { auditOf } from '../../stack/transport/audit.ts'
import { setPortClaims } from '../../stack/transport/port-claims.ts'
import { mounted } from '../modules/module-path.ts'
import type { ServiceSpread, ServicesHealth, SpreadService } from '../running/running-services.ts'
import { securityOf } from '../security.ts'
import { kernelAddressOf } from '../services/options.ts'
import type { Processors } from '../tasks/tasks.ts'
import { makePortMemory, PortTable } from './port-table.ts'
import {
  END_PROCESS,
  FIND_NAME,
  KEEP_SERVICES,
  type ProgramNode,
  REPORT_HEALTH,
  RUN_SERVICES,
  SHARE_PORTS,
} from './program-tasks.ts'

/** Call it once the other processors are set up, and before anything listens. */
export async function coordinatePrograms(node: ProgramNode): Promise<void> {
  const processors = node.processors!
  const memory = makePortMemory()
  setPortClaims(node.runtime, new PortTable(memory, 0))
  processors.handle(END_PROCESS, code => process.exit(code))
  processors.handle(FIND_NAME, ([name, family]) => node.findName(name, family))
  node.services.spread = new OtherServices(node, processors)
  await processors.callOthers(SHARE_PORTS, memory)
}

class OtherServices implements ServiceSpread {
  private readonly node: ProgramNode
  private readonly processors: Processors
  /** The latest health of each other processor, by its number. */
  private readonly reports = new Map<number, ServicesHealth>()
  private readonly warned = new Set<string>()

  constructor(node: ProgramNode, processors: Processors) {
    this.node = node
    this.processors = processors
    processors.handle(REPORT_HEALTH, (health, from) => void this.reports.set(from, health))
  }

  get health(): readonly ServicesHealth[] {
    return [...this.reports].map(([index, health]) => ({
      ...health,
      problems: health.problems.map(problem => `on thread ${index}, ${problem}`),
    }))
  }

  async keepOnly(keys: readonly string[]): Promise<void> {
    await this.processors.callOthers(KEEP_SERVICES, keys)
  }

  async run(running: readonly SpreadService[], signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted()
    const { processors } = this
    const { config } = this.node
    securityOf(this.node.features)?.shareCredentials(this.node)
    const counts = running.map(service => ({ key: service.key, count: this.countOf(service) }))
    const others = Array.from({ length: processors.count - 1 }, async (_, i) => {
      const index = i + 1
      const keys = counts.filter(({ count }) => count > index).map(({ key }) => key)
      this.reports.set(index, await processors.call(index, RUN_SERVICES, { keys, config }))
    })
    // No processor may still be starting a service when the caller takes the change back.
    await unlessAborted(Promise.allSettled(others), signal)
    await Promise.all(others)
  }

  private countOf({ key, info, options, running }: SpreadService): number {
    const wanted = info.processors?.(options, running) ?? 1
    if (wanted === 1 || kernelAddressOf(options) !== null) return 1
    const reason =
      auditOf(this.node.runtime) !== null
        ? 'only that thread writes the audit log'
        : info.loadsCode === true && mounted.size > 0
          ? "only that thread has the centre's packages"
          : null
    if (reason === null) return wanted === 'all' ? this.processors.count : wanted
    if (wanted !== 1 && !this.warned.has(key))
      this.node.runtime.deviations.note({
        kind: 'skipped',
        place: key,
        count: 1,
        unit: 'service',
        text: `kept on the first thread: ${reason}`,
        remedy: 'measure it as a service with one thread',
      })
    if (!this.warned.has(reason))
      this.node.runtime.event(
        'warn',
        'processor.first-only',
        `services such as ${key} run only on the first thread: ${reason}`,
      )
    this.warned.add(reason).add(key)
    return 1
  }
}
