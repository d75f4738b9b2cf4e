/** An operator's commands in a simulated lab: changes at a centre, and new versions of modules. */

import { dirname, resolve } from 'node:path'
import { cidrAddress } from '../../../lab/file/addressing.ts'
import { type LabEvent, nodeOf } from '../../../lab/file/topology.ts'
import type { InprocLab } from '../../../lab/inproc/inproc-lab.ts'
import type { World } from '../../../lab/sim/world.ts'
import type { Node } from '../../../node/node.ts'
import { readWord } from '../../../stack/base/json.ts'
import { RpcClient } from '../../rpc/client.ts'
import { sendCommand } from '../../service/centre/client/command.ts'
import type { ChangeAnswer } from '../../service/centre/config/part.ts'
import { CENTRE_PORT } from '../../service/centre/protocol/settings.ts'

export class LabOperator {
  private readonly world: World
  private readonly lab: InprocLab
  private readonly say: (text: string) => void

  constructor(world: World, lab: InprocLab, say: (text: string) => void) {
    this.world = world
    this.lab = lab
    this.say = say
  }

  /** Sends one change from the first node to the centre on the second. The lab goes on meanwhile. */
  configure({ targets, options: { target, set = '' } }: LabEvent): void {
    const node = this.lab.node(targets[0]!)
    const [key, value] = set.split(/=(.*)/s) as [string, string]
    const change = `${set} for ${target}`
    this.send(node, targets[1]!, { target, values: [[key, readWord(value)]] }).then(
      answer => this.report(node, key, `sets ${change}: ${answerText(answer)}`),
      error => this.report(node, key, `cannot set ${change}: ${(error as Error).message}`),
    )
  }

  private async send(node: Node, centre: string, request: object): Promise<ChangeAnswer> {
    const address = cidrAddress(nodeOf(this.lab.topology, centre).addresses[0]!)
    const { centre: options } = nodeOf(this.lab.topology, centre).services
    const port = (typeof options === 'object' && Number(options['port'])) || CENTRE_PORT
    const client = await RpcClient.connect(node, { address, port, transport: 'tcp', persistent: false })
    try {
      return await sendCommand<ChangeAnswer>(client, 'config.set', request, node.name)
    } finally {
      void client.close()
    }
  }

  /** Replaces a node's running modules by those of a file. Virtual time stands still meanwhile. */
  async reload({ targets, options: { file = '' }, directory = '.' }: LabEvent): Promise<void> {
    const node = this.lab.node(targets[0]!)
    const path = resolve(directory, file)
    const { disk } = this.world.machine(node.name)
    // A node that runs only signed code writes the version to its disk.
    disk.isInstant = true
    const text = await this.world.still(node.reloadModules(path)).then(
      () => `runs ${file}`,
      error => `refuses ${file}: ${(error as Error).message.replaceAll(`${dirname(path)}/`, '')}`,
    )
    disk.isInstant = false
    this.say(`${node.name} ${text}`)
  }

  private report({ name, runtime }: Node, key: string, text: string): void {
    runtime.watcher?.mark({ kind: 'service', key, text })
    this.say(`${name} ${text}`)
  }
}

function answerText({ state, number, effects, absent }: ChangeAnswer): string {
  if (state === 'unchanged') return 'the centre has that already'
  if (state === 'proposed') return 'it reaches so many nodes that it waits for a second person'
  const reached = effects.flatMap(({ nodes }) => nodes).join(', ') || 'no node'
  return `change ${number} is for ${reached}${absent.length === 0 ? '' : `; absent: ${absent.join(', ')}`}`
}
