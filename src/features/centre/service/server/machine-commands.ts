/** The commands for a node's machine: `centre.console` finds its console, and `centre.power` switches it. */
import * as v from 'valibot'
import type { ClusterServiceContext } from '../../../../distributed/serving/cluster-service.ts'
import { kernelAddressOf } from '../../../../node/services/options.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { HostDisk } from '../../../../stack/machine/disk.ts'
import { type ConsoleAddress, consoleOptions, shellAdvice } from '../../../console/service/options.ts'
import {
  POWER_REQUESTS,
  type PowerAction,
  type PowerRequest,
} from '../../../console/service/power/options.ts'
import { buildNodeFile } from '../config/node-file.ts'
import { knownNode, parseRequest } from './builtin-commands.ts'
import type { CentreCommand, CentreContext, ConfigPart, KnownNode } from './parts.ts'

const nodeRequest = v.object({ node: v.string() })
const powerRequest = v.object({ node: v.string(), action: v.picklist(POWER_REQUESTS) })

export type MachinesContext = ClusterServiceContext & { readonly runsPower: boolean }

export class NodeMachines {
  private readonly context: MachinesContext
  private readonly centre: Pick<CentreContext, 'nodes' | 'signal'>
  private readonly config: () => ConfigPart

  constructor(
    context: MachinesContext,
    centre: Pick<CentreContext, 'nodes' | 'signal'>,
    config: () => ConfigPart,
  ) {
    this.context = context
    this.centre = centre
    this.config = config
  }

  readonly commands: Readonly<Record<string, CentreCommand>> = {
    'centre.console': {
      changes: false,
      run: request => this.consoleOf(parseRequest(nodeRequest, request).node),
    },
    'centre.power-state': {
      changes: false,
      run: request => this.switch(parseRequest(nodeRequest, request).node, 'state'),
    },
    'centre.power': {
      changes: true,
      run: request => {
        const { node, action } = parseRequest(powerRequest, request)
        return this.switch(node, action)
      },
    },
  }

  /** See {@link CentreContext.power}. */
  async power(name: string, action: PowerAction): Promise<string | null> {
    const node = this.centre.nodes.get(name)
    if (node === undefined || this.commandsOf(node) === undefined) return null
    const { powerOffForCycle, runPower } = await import('../../../console/service/power/run.ts')
    if (action === 'off') return await powerOffForCycle(this.commandsOf(node), ...this.powerArguments(node))
    return await runPower(this.commandsOf(node), action, ...this.powerArguments(node))
  }

  private async switch(name: string, action: PowerRequest): Promise<unknown> {
    const node = knownNode(this.centre.nodes, name)
    const commands = this.commandsOf(node)
    const { switchPower } = await import('../../../console/service/power/run.ts')
    return await switchPower(commands, action, ...this.powerArguments(node))
  }

  /** Uses only the centre's values: a command in a node's own file must never run on this machine. */
  private commandsOf(node: KnownNode): unknown {
    const commands = this.config().valuesOf(node).values['power']
    if (commands !== undefined && !this.context.runsPower)
      throw new StackError('ERR_ACCESS', 'this centre runs no power commands, since they are not signed', {
        hint: "set services.centre.power: true in the centre's own file",
      })
    // Programs do not run in virtual time.
    return this.context.disk instanceof HostDisk ? commands : undefined
  }

  private powerArguments(node: KnownNode) {
    return [
      { name: node.name, labels: this.config().labelsOf(node) },
      { directory: this.context.path('.'), signal: this.centre.signal },
    ] as const
  }

  private consoleOf(name: string): ConsoleAddress {
    const node = knownNode(this.centre.nodes, name)
    const { services = {} } = buildNodeFile(this.context.features, node.own, this.config().valuesOf(node))
    const given = Array.isArray(services) ? services.includes('console') : Object(services).console
    const parsed = v.safeParse(consoleOptions, given)
    if (!parsed.success || parsed.output === null)
      throw new StackError('ERR_NOT_FOUND', `${name} has no console`, {
        hint: shellAdvice(
          name,
          { managed: true, trusted: node.own['trust'] !== undefined },
          'ADDRESS_OF_CLIENT',
        ),
      })
    const kernel = kernelAddressOf(parsed.output)
    const address = kernel === null || kernel === '0.0.0.0' || kernel === '::' ? node.report.address : kernel
    if (address !== null) return { address, port: parsed.output.port, isKernels: kernel !== null }
    throw new StackError('ERR_NOT_FOUND', `${name} has reported no address`, {
      hint: 'give its address in place of its name, or set services.console.address',
    })
  }
}
