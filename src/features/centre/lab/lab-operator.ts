/** An operator's changes at the centre of a simulated lab. */

import { RpcClient } from '../../../distributed/rpc/client/client.ts'
import { Player, type Plays } from '../../../lab/player/player.ts'
import { type LabEvent, nodeOf } from '../../../lab/topology/topology.ts'
import type { NodeHost } from '../../../node/node-host.ts'
import { readWord } from '../../../stack/base/text/json.ts'
import { sendCommand } from '../service/client/command.ts'
import type { ChangeAnswer } from '../service/config/part.ts'
import { CENTRE_PORT } from '../service/protocol/settings.ts'

export class LabOperator extends Player {
  readonly plays: Plays = { configure: event => this.configure(event) }

  /** Sends one change from the first node to the centre on the second. The lab goes on meanwhile. */
  private configure({ targets, options: { target, set = '' } }: LabEvent): void {
    const node = this.lab.node(targets[0]!)
    const [key, value] = set.split(/=(.*)/s) as [string, string]
    const change = `${set} for ${target}`
    const sending = this.send(node, targets[1]!, { target, values: [[key, readWord(value)]] })
    this.waitFor(node, sending)
    sending.then(
      answer => this.announce(node, key, `sets ${change}: ${answerText(answer)}`),
      error => this.announce(node, key, `cannot set ${change}: ${(error as Error).message}`),
    )
  }

  private async send(node: NodeHost, centre: string, request: object): Promise<ChangeAnswer> {
    const address = this.addressOf(centre)
    const { centre: options } = nodeOf(this.lab.topology, centre).services
    const port = (typeof options === 'object' && Number(options['port'])) || CENTRE_PORT
    const client = await RpcClient.connect(node, { address, port, transport: 'tcp', persistent: false })
    try {
      return await sendCommand<ChangeAnswer>(client, 'config.set', request, node.name)
    } finally {
      void client.close()
    }
  }

  private announce({ name, runtime }: NodeHost, key: string, text: string): void {
    runtime.watcher?.mark({ kind: 'service', key, text })
    this.log(`${name} ${text}`)
  }
}

function answerText({ state, number, effects, absent }: ChangeAnswer): string {
  if (state === 'unchanged') return 'the centre has that already'
  if (state === 'proposed') return 'it reaches so many nodes that it waits for a second person'
  const reached = effects.flatMap(({ nodes }) => nodes).join(', ') || 'no node'
  return `change ${number} is for ${reached}${absent.length === 0 ? '' : `; absent: ${absent.join(', ')}`}`
}
